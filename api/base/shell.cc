#include "api/base/shell.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "api/base/utf8.h"

namespace keelson::base {
namespace {

// A shell without this form, such as an older dash, takes it for ordinary quotes. It therefore has
// no quote inside, not even an escaped one.
std::string dollar_quoted(const std::string& word) {
  // No argument can hold a NUL. The shell would end the word there, and so name something else.
  const std::string without_nul = absl::StrReplaceAll(word, {{std::string(1, '\0'), "\\x00"}});
  return "$'" + absl::StrReplaceAll(printable(without_nul), {{"'", "\\x27"}}) + "'";
}

}  // namespace

std::string shell_word(std::string_view text) {
  const auto is_plain = [](char each) {
    return absl::ascii_isalnum(static_cast<unsigned char>(each)) ||
           std::string_view("%+,-./:=@_").find(each) != std::string_view::npos;
  };
  std::string word(text);
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return word;
  if (escape_controls(word) != word) return dollar_quoted(word);
  return "'" + absl::StrReplaceAll(word, {{"'", R"('"'"')"}}) + "'";
}

std::string shell_flag(std::string_view name, std::string_view value) {
  return " --" + std::string(name) + "=" + shell_word(value);
}

}  // namespace keelson::base
