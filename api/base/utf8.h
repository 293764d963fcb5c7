// UTF-8 as RFC 3629 has it: no overlong forms, no surrogates, nothing above U+10FFFF. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace keelson::base {

// Bytes of the sequence at the front of `text`; 0 when there is none. REQUIRES: text is not empty.
size_t utf8_length(std::string_view text);

bool is_utf8(std::string_view text);

// One line of valid UTF-8 that is safe on a terminal. Each byte of invalid UTF-8, of a control
// character or of a character that changes the writing direction becomes \xNN. Applying it again
// changes nothing, so it suits a sentence whose names may be escaped already.
std::string escape_controls(std::string_view text);

// The same for a name, whose backslashes are doubled so that no two names look alike.
std::string printable(std::string_view bytes);

}  // namespace keelson::base
