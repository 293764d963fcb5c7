// Tables for people.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::main {

// The rows as aligned columns, the column `numbers` to the right.
std::string aligned(const std::vector<std::vector<std::string>>& rows, size_t numbers);

// A name that may hold anything, with its control characters escaped.
std::string safe(std::string_view text);

}  // namespace keelson::main
