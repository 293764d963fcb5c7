// Parses times and escapes in URLs and responses. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/base/clock.h"
#include "api/base/url.h"

namespace keelson::objects {

using base::cut, base::parse_number, base::percent_encode, base::split, base::trim;

inline constexpr std::string_view kPlainInPath = "-._~/";  // for percent_encode(), as in SigV4

// An RFC 3339 time, limited to the range of WallTime.
std::optional<base::WallTime> parse_time(const std::string& text);

// Empty if a '%' is not followed by two hexadecimal digits. Keeps '+'.
std::optional<std::string> percent_decode(std::string_view text);

}  // namespace keelson::objects
