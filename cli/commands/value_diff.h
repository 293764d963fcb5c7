// The difference between two values of a key, as `keelson history --diff` prints it. Pure.
#pragma once

#include <string>
#include <string_view>

namespace keelson::cli {

// The changed lines of both values as the console shows them, without managedFields, and some lines
// around them. Each begins with "+ ", "- " or two spaces, or is "...". Safe on a terminal. "" if no
// line differs.
std::string diff_values(std::string_view old_value, std::string_view new_value);

}  // namespace keelson::cli
