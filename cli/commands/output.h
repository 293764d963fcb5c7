// All output of the command line: results go to stdout, everything else to stderr. Thread-safe.
//
// No control character but the end of a line gets through; see base::escape_controls(). A caller
// passes names through base::printable(), which also keeps them from beginning a line of their own.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace keelson::cli {

void print_result(const std::string& text);
// So that they precede what stderr gets next, also in a pipe.
void flush_results();
// Flushes them. DataLoss if some were not written, as to a full disk.
absl::Status finish_results();
// Writes a line to stderr, with passwords masked. It may continue on lines that are indented by two
// spaces; any other newline is escaped.
void print_message(const std::string& line);
// Adds no newline, and masks nothing.
void print_to_stderr(const std::string& text);
// Replaces the line on which the cursor is. REQUIRES: stderr_is_terminal().
void rewrite_terminal_line(const std::string& line);
bool stderr_is_terminal();

}  // namespace keelson::cli
