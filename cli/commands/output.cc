#include "cli/commands/output.h"

#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <system_error>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/base/utf8.h"
#include "shim/config/mask.h"

namespace keelson::cli {

namespace {

std::atomic<int> results_error = 0;

void note_outcome(int returned) {
  // A reader such as `head` has left because it has enough.
  if (returned == EOF && errno != EPIPE) results_error = errno;
}

std::string escape_all_but(const std::string& line_break, const std::string& text) {
  std::vector<std::string> lines = absl::StrSplit(text, line_break);
  for (std::string& line : lines) line = base::escape_controls(line);
  return absl::StrJoin(lines, line_break);
}

}  // namespace

void print_result(const std::string& text) {
  note_outcome(std::fputs(escape_all_but("\n", text).c_str(), stdout));
}

void flush_results() {
  note_outcome(std::fflush(stdout));
}

absl::Status finish_results() {
  flush_results();
  if (results_error == 0) return absl::OkStatus();
  return absl::DataLossError("the output is incomplete: " +
                             std::generic_category().message(results_error));
}

void print_message(const std::string& line) {
  print_to_stderr(escape_all_but("\n  ", config::masked(line)) + "\n");
}

void print_to_stderr(const std::string& text) {
  std::fputs(escape_all_but("\n", text).c_str(), stderr);
}

void rewrite_terminal_line(const std::string& line) {
  std::fputs(("\r" + base::escape_controls(config::masked(line)) + "\x1b[K").c_str(), stderr);
}

bool stderr_is_terminal() {
  return isatty(STDERR_FILENO) == 1;
}

}  // namespace keelson::cli
