// All output of the command line: results go to stdout, everything else to stderr. Thread-safe.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace keelson::cli {

void print_result(const std::string& text);
// So that they precede what stderr gets next, also in a pipe.
void flush_results();
// Flushes them. DataLoss if some were not written, as to a full disk.
absl::Status finish_results();
// Writes a line to stderr, with passwords masked.
void print_message(const std::string& line);
// Writes `text` unchanged.
void print_to_stderr(const std::string& text);
bool stderr_is_terminal();

}  // namespace keelson::cli
