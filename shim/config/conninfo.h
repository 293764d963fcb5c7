// PostgreSQL connection strings: a URI (postgres://...) or keyword=value pairs. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace keelson::config {

// Whether `text` is a URI by libpq's prefixes.
bool is_postgres_uri(std::string_view text);

// Parses `text` with libpq into the parameters that it sets, without defaults from the environment.
// Returns "" or an error, which never contains a parameter's value.
std::string read_conninfo(std::string_view text, std::map<std::string, std::string>& out);

// The keyword=value form of `parameters`.
std::string write_conninfo(const std::map<std::string, std::string>& parameters);

}  // namespace keelson::config
