#include "api/base/utf8.h"

#include <algorithm>

#include "absl/strings/str_replace.h"
#include "api/base/bytes.h"

namespace keelson::base {

size_t utf8_length(std::string_view text) {
  auto byte = [&](size_t i) { return static_cast<unsigned char>(text[i]); };
  unsigned char lead = byte(0);
  size_t length = lead < 0x80                   ? 1
                  : lead >= 0xc2 && lead < 0xe0 ? 2
                  : (lead & 0xf0) == 0xe0       ? 3
                  : lead >= 0xf0 && lead < 0xf5 ? 4
                                                : 0;
  if (length == 0 || text.size() < length) return 0;
  for (size_t i = 1; i < length; ++i) {
    if ((byte(i) & 0xc0) != 0x80) return 0;
  }
  if (lead == 0xe0 && byte(1) < 0xa0) return 0;
  if (lead == 0xed && byte(1) >= 0xa0) return 0;
  if (lead == 0xf0 && byte(1) < 0x90) return 0;
  if (lead == 0xf4 && byte(1) >= 0x90) return 0;
  return length;
}

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    size_t length = utf8_length(text);
    if (length == 0) return false;
    text.remove_prefix(length);
  }
  return true;
}

namespace {

// UTF-8 sorts like code points, so ranges of characters are ranges of strings.
bool is_control(std::string_view character) {
  const auto within = [&](std::string_view first, std::string_view last) {
    return character >= first && character <= last;
  };
  // NOLINTBEGIN(misc-misleading-bidirectional): these are the characters to escape.
  return character < " " || within("\x7f", "\xc2\x9f") ||  // C0, DEL and C1
         character == "\xd8\x9c" ||                        // the Arabic letter mark
         within("\xe2\x80\x8e", "\xe2\x80\x8f") ||         // direction marks
         within("\xe2\x80\xa8", "\xe2\x80\xae") ||         // line separators and overrides
         within("\xe2\x81\xa6", "\xe2\x81\xa9");           // isolates
  // NOLINTEND(misc-misleading-bidirectional)
}

}  // namespace

std::string escape_controls(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const size_t length = utf8_length(text);
    const std::string_view character = text.substr(0, std::max<size_t>(length, 1));
    if (length == 0 || is_control(character)) {
      for (const char byte : character) out += "\\x" + hex_bytes({&byte, 1});
    } else {
      out += character;
    }
    text.remove_prefix(character.size());
  }
  return out;
}

std::string printable(std::string_view bytes) {
  return escape_controls(absl::StrReplaceAll(std::string(bytes), {{"\\", "\\\\"}}));
}

}  // namespace keelson::base
