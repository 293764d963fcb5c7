#include "shim/cli/output.h"

#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <system_error>

#include "shim/config/mask.h"

namespace keelson::cli {

namespace {

std::atomic<int> results_error = 0;

void note_outcome(int returned) {
  // A reader such as `head` has left because it has enough.
  if (returned == EOF && errno != EPIPE) results_error = errno;
}

}  // namespace

void print_result(const std::string& text) {
  note_outcome(std::fputs(text.c_str(), stdout));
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
  print_to_stderr(config::masked(line) + "\n");
}

void print_to_stderr(const std::string& text) {
  std::fputs(text.c_str(), stderr);
}

bool stderr_is_terminal() {
  return isatty(STDERR_FILENO) == 1;
}

}  // namespace keelson::cli
