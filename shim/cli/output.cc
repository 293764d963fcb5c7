#include "shim/cli/output.h"

#include <unistd.h>

#include <cstdio>

#include "shim/config/mask.h"

namespace keelson::cli {

void print_result(const std::string& text) {
  std::fputs(text.c_str(), stdout);
}

void flush_results() {
  std::fflush(stdout);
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
