// UTF-8 as RFC 3629 has it: no overlong forms, no surrogates, nothing above U+10FFFF. Also the
// escaping of text, where each format gives only its rule for one character. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace keelson::base {

// Bytes of the sequence at the front of `text`; 0 when there is none. REQUIRES: text is not empty.
size_t utf8_length(std::string_view text);

bool is_utf8(std::string_view text);

// A character of a text, or one byte that is not UTF-8.
struct Character {
  std::string_view bytes;
  uint32_t code = 0;  // the code point, or the value of the invalid byte
  bool valid = true;

  // A control character, or one that changes the writing direction.
  bool is_control() const;
};

// What a format writes in place of a character; "" if the character stands for itself.
using EscapeRule = std::string (*)(const Character&);

std::string escape(std::string_view text, EscapeRule rule);

// In double quotes, with the escapes that JSON, Go and YAML share: \", \\, \n, \r and \t. `rule`
// gets the other characters.
std::string double_quote(std::string_view text, EscapeRule rule);

// As Go's %q in etcd's messages, with \xNN for ASCII's control characters and for invalid bytes.
std::string go_quote(std::string_view text);

// One line of valid UTF-8 that is safe on a terminal. Each byte of invalid UTF-8, of a control
// character or of a character that changes the writing direction becomes \xNN. Applying it again
// changes nothing, so it suits a sentence whose names may be escaped already.
std::string escape_controls(std::string_view text);

// The same for a name, whose backslashes are doubled so that no two names look alike.
std::string printable(std::string_view bytes);

}  // namespace keelson::base
