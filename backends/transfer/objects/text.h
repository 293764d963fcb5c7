// String helpers for URLs, paths and configuration files. Pure.
#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/base/clock.h"

namespace keelson::objects {

// The text before and after the first `separator`; all of it and "" if there is none.
std::pair<std::string_view, std::string_view> cut(std::string_view text, char separator);
// Includes empty pieces: "" gives one.
std::vector<std::string_view> split(std::string_view text, char separator);
// Without white space at either end.
std::string_view trim(std::string_view text);
// `from` is not empty.
std::string replace_all(std::string text, std::string_view from, std::string_view to);

// Empty unless all of `text` is a number that fits.
template <class Number>
std::optional<Number> parse_number(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// An RFC 3339 time, limited to the range of WallTime.
std::optional<base::WallTime> parse_time(const std::string& text);

// Percent-encodes all but the unreserved characters of RFC 3986, as SigV4 requires.
std::string percent_encode(std::string_view text);
// Likewise, but keeps '/'.
std::string percent_encode_path(std::string_view path);
// Empty if a '%' is not followed by two hexadecimal digits. Keeps '+'.
std::optional<std::string> percent_decode(std::string_view text);

}  // namespace keelson::objects
