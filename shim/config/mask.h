// Passwords out of what is logged or shown. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::config {

// `text` with every password replaced by "***": what stands between the first colon and the last @
// behind "://", and the value behind "password=" (sslpassword too), in quotes or up to a space or,
// in a URL's query, "&". The rest of a password with such an unescaped separator stays visible.
std::string masked(std::string_view text);

// The value of a flag or variable called `name`: hidden whole where the name tells of a secret.
std::string masked_value(std::string_view name, std::string_view value);

// A command line, its values hidden by the names of their flags too.
std::vector<std::string> masked(const std::vector<std::string>& arguments);

}  // namespace keelson::config
