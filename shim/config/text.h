// Small text helpers of this module. Pure.
#pragma once

#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/utf8.h"

namespace keelson::config {

// In double quotes with quotes, backslashes, control characters and what is no UTF-8 escaped, as
// Go's %q writes it. Not a function: for a std::string, argument-dependent lookup would prefer
// std::quoted, which <chrono> declares since GCC 13.
inline constexpr auto quoted = [](std::string_view text) {
  std::string out = "\"";
  for (size_t size = 0; !text.empty(); text.remove_prefix(size)) {
    size = base::utf8_length(text);
    const char c = text[0];
    const auto byte = static_cast<unsigned char>(c);
    const bool broken = size == 0;
    if (broken) size = 1;
    if (c == '"' || c == '\\') {
      out.append({'\\', c});
    } else if (c == '\n') {
      out.append("\\n");
    } else if (c == '\r') {
      out.append("\\r");
    } else if (c == '\t') {
      out.append("\\t");
    } else if (byte < 0x20 || byte == 0x7f || broken) {
      char buffer[8];
      std::snprintf(buffer, sizeof buffer, "\\x%02x", byte);
      out.append(buffer);
    } else {
      out.append(text.substr(0, size));
    }
  }
  return out + "\"";
};

// Without white space at both ends.
inline std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kSpace = " \t\n\v\f\r";
  size_t first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kSpace) - first + 1);
}

// The pieces between `separator`s, untrimmed; one empty piece for "".
inline std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> out;
  for (size_t at; (at = text.find(separator)) != std::string_view::npos;) {
    out.push_back(text.substr(0, at));
    text.remove_prefix(at + 1);
  }
  out.push_back(text);
  return out;
}

}  // namespace keelson::config
