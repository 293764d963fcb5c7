// Text tables for terminal output. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::cli {

// Aligns the column with index `right_aligned` to the right and all others to the left.
std::string format_columns(const std::vector<std::vector<std::string>>& rows, size_t right_aligned);

// Escapes control characters and invalid UTF-8, so that untrusted text is safe to print.
std::string escaped(std::string_view text);

}  // namespace keelson::cli
