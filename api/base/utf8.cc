#include "api/base/utf8.h"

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

Character first_character(std::string_view text) {
  const size_t length = utf8_length(text);
  const auto lead = static_cast<unsigned char>(text[0]);
  if (length <= 1) return {text.substr(0, 1), lead, length == 1};
  uint32_t code = lead & (0x7fU >> length);
  for (const char byte : text.substr(1, length - 1)) code = code << 6 | (byte & 0x3fU);
  return {text.substr(0, length), code, true};
}

template <typename Rule>
void append_by_rule(std::string& out, std::string_view text, Rule rule) {
  while (!text.empty()) {
    const Character character = first_character(text);
    const std::string escaped = rule(character);
    out += escaped.empty() ? character.bytes : escaped;
    text.remove_prefix(character.bytes.size());
  }
}

std::string hex_escapes(const Character& character) {
  std::string out;
  for (const char& byte : character.bytes) out += "\\x" + hex_bytes({&byte, 1});
  return out;
}

}  // namespace

bool Character::is_control() const {
  const auto within = [this](uint32_t first, uint32_t last) {
    return code >= first && code <= last;
  };
  return code < ' ' || within(0x7f, 0x9f) ||  // C0, DEL and C1
         code == 0x61c ||                     // the Arabic letter mark
         within(0x200e, 0x200f) ||            // direction marks
         within(0x2028, 0x202e) ||            // line separators and overrides
         within(0x2066, 0x2069);              // isolates
}

std::string escape(std::string_view text, EscapeRule rule) {
  std::string out;
  append_by_rule(out, text, rule);
  return out;
}

std::string double_quote(std::string_view text, EscapeRule rule) {
  constexpr std::string_view kSpecial = "\"\\\n\r\t", kLetters = R"("\nrt)";
  std::string out = "\"";
  append_by_rule(out, text, [&](const Character& character) {
    const size_t index = kSpecial.find(character.bytes[0]);
    return index == std::string_view::npos ? rule(character) : std::string{'\\', kLetters[index]};
  });
  out += '"';
  return out;
}

std::string go_quote(std::string_view text) {
  return double_quote(text, [](const Character& character) {
    const bool is_ascii_control = character.code < ' ' || character.code == 0x7f;
    return is_ascii_control || !character.valid ? hex_escapes(character) : "";
  });
}

std::string escape_controls(std::string_view text) {
  return escape(text, [](const Character& character) {
    return character.is_control() || !character.valid ? hex_escapes(character) : "";
  });
}

std::string printable(std::string_view bytes) {
  return escape_controls(absl::StrReplaceAll(std::string(bytes), {{"\\", "\\\\"}}));
}

}  // namespace keelson::base
