// Removes passwords from URLs and libpq connection strings before they are shown. Pure.
#pragma once

#include <string>
#include <string_view>

namespace keelson::base {

inline constexpr std::string_view kPasswordMask = "***";

// Passwords are often not escaped, so the longest plausible reading is masked:
//   - in a URL, from the first colon after "//" to the last @;
//   - after "password=", up to the next well-known connection parameter, or else to the end.
// Mask a connection string before it becomes part of a message. The rest of the message then
// survives a second call.
std::string mask_passwords(std::string_view text);

// The same for text with at most one URL, however malformed. It needs no "//": the password starts
// at the first colon that is not that of "SCHEME://".
std::string mask_url(std::string_view text);

// The name of an unknown flag, without a value that follows it after a space or colon instead of =.
std::string mask_flag_name(std::string_view name);

// Whether what a URL seems to name as its database is rather the end of a password with an
// unescaped /, followed by @ and the real address.
bool is_rest_of_password(std::string_view database, bool url_has_user);

}  // namespace keelson::base
