#include "api/base/shell.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"

namespace keelson::base {

std::string shell_word(std::string_view text) {
  const auto is_plain = [](char each) {
    return absl::ascii_isalnum(static_cast<unsigned char>(each)) ||
           std::string_view("%+,-./:=@_").find(each) != std::string_view::npos;
  };
  std::string word(text);
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return word;
  return "'" + absl::StrReplaceAll(word, {{"'", R"('"'"')"}}) + "'";
}

std::string shell_flag(std::string_view name, std::string_view value) {
  return " --" + std::string(name) + "=" + shell_word(value);
}

}  // namespace keelson::base
