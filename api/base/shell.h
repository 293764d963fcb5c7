// Writes the parts of a command that an operator pastes into a POSIX shell. Pure.
#pragma once

#include <string>
#include <string_view>

namespace keelson::base {

// `text` as one word, without raw control characters: those take the form $'\x1b'.
std::string shell_word(std::string_view text);
// " --name=value", with the space.
std::string shell_flag(std::string_view name, std::string_view value);

}  // namespace keelson::base
