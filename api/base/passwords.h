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

}  // namespace keelson::base
