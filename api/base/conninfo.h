// Helpers for libpq connection strings, such as "host='db' dbname='kine'". Pure.
#pragma once

#include <string>
#include <string_view>

namespace keelson::base {

// Adds name='value' to `line`, whatever characters the value has.
inline void append_setting(std::string& line, std::string_view name, std::string_view value) {
  line.append(line.empty() ? "" : " ").append(name).append("='");
  for (char c : value) {
    if (c == '\'' || c == '\\') line.push_back('\\');
    line.push_back(c);
  }
  line.push_back('\'');
}

// Explains why PQconninfoParse() rejected `conninfo`. libpq's own message must not be shown: it
// quotes the offending text, which is often the password.
std::string describe_conninfo_error(std::string_view conninfo, std::string_view libpq_message);

// An unescaped / or @ in a URI's password makes libpq take part of it for the port or the host, and
// the error of connecting would quote that part. Returns "" if the parameter is no such one.
std::string describe_malformed_address(std::string_view keyword, std::string_view value);

}  // namespace keelson::base
