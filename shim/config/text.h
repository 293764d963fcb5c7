// Small text helpers of this module. Pure.
#pragma once

#include <cstdio>
#include <string>
#include <string_view>

#include "api/base/text.h"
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

using base::split, base::trim;

}  // namespace keelson::config
