// Text helpers for std::string_view, which Abseil's of Debian 12 do not take. Pure; views in the
// results point into the argument.
#pragma once

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"

namespace keelson::base {

// The text before and after the first `separator`; all of it and "" if there is none.
inline std::pair<std::string_view, std::string_view> cut(std::string_view text, char separator) {
  const size_t at = text.find(separator);
  return {text.substr(0, at), at == std::string_view::npos ? "" : text.substr(at + 1)};
}

// Includes empty pieces: "" gives one.
inline std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> pieces;
  for (size_t at = 0; at != std::string_view::npos; text.remove_prefix(at + 1)) {
    at = text.find(separator);
    pieces.push_back(text.substr(0, at));
  }
  return pieces;
}

inline std::string_view trim(std::string_view text, std::string_view space = " \t\n\v\f\r") {
  text.remove_prefix(std::min(text.find_first_not_of(space), text.size()));
  return text.substr(0, text.find_last_not_of(space) + 1);
}

inline bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, absl::ascii_tolower, absl::ascii_tolower);
}

// Empty unless all of `text` is a number that fits. An integer may have a `radix` other than 10.
template <class Number>
std::optional<Number> parse_number(std::string_view text, auto... radix) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number, radix...);
  return error == std::errc() && end == text.end() ? std::optional(number) : std::nullopt;
}

}  // namespace keelson::base
