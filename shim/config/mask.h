// Passwords out of what is logged or shown. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::config {

// See base::mask_passwords().
std::string masked(std::string_view text);

// The value of a flag or variable called `name`: hidden whole where the name tells of a secret,
// or of a database URL that is malformed. Otherwise see base::mask_url().
std::string masked_value(std::string_view name, std::string_view value);

// A command line, its values hidden by the names of their flags too.
std::vector<std::string> masked(const std::vector<std::string>& arguments);

}  // namespace keelson::config
