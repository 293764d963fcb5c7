// Text tables for terminal output. Pure.
#pragma once

#include <string>
#include <vector>

namespace keelson::cli {

// Aligns the column with index `right_aligned` to the right and all others to the left. Control
// characters in a cell are escaped.
std::string format_columns(std::vector<std::vector<std::string>> rows, size_t right_aligned);

}  // namespace keelson::cli
