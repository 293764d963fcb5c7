// Decodes hexadecimal text. Abseil's decoder of Debian 12 is deprecated in that of Debian 13.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/base/check.h"

namespace keelson::base {

// REQUIRES: `text` consists of pairs of hexadecimal digits.
inline std::string bytes_from_hex(std::string_view text) {
  std::string bytes;
  for (; !text.empty(); text.remove_prefix(2)) {
    uint8_t byte = 0;
    const char* pair = text.data();
    KEELSON_CHECK(text.size() >= 2 && std::from_chars(pair, pair + 2, byte, 16).ptr == pair + 2,
                  "pairs of hexadecimal digits");
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

}  // namespace keelson::base
