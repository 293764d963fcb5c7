// Values were escaped with backslashes. In GBK, Big5 and Shift JIS a backslash can be the second
// byte of a character, so the server read the rest of a value as SQL.
#include "backends/mysql/literals.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/strip.h"
#include "api/base/hex.h"

namespace keelson::tests {
namespace {

// None unless the literal has only characters that mean the same in every character set and mode.
std::optional<std::string> value_of_literal(absl::string_view literal) {
  const auto is_plain = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '+' || c == '/' || c == '=';
  };
  const bool hex = absl::ConsumePrefix(&literal, "X'");
  if (!hex && !absl::ConsumePrefix(&literal, "FROM_BASE64('")) return std::nullopt;
  if (!absl::ConsumeSuffix(&literal, hex ? "'" : "')")) return std::nullopt;
  if (!std::ranges::all_of(literal, is_plain)) return std::nullopt;
  if (hex) return base::bytes_from_hex(std::string(literal));
  std::string value;
  return absl::Base64Unescape(literal, &value) ? std::optional(value) : std::nullopt;
}

TEST(MysqlLiterals, EveryPairOfBytesIsSpelledInPlainCharacters) {
  for (const size_t padding : {0U, 100U}) {
    for (int pair = 0; pair < 1 << 16; ++pair) {
      std::string value(padding, '\'');
      value += {static_cast<char>(pair >> 8), static_cast<char>(pair)};
      std::string bytes, text;
      mysql::append_literal(sql::Bytes{value}, bytes);
      mysql::append_literal(sql::Text{value}, text);
      ASSERT_EQ(value_of_literal(bytes), value) << bytes;
      ASSERT_EQ(text, bytes);
    }
  }
}

TEST(MysqlLiterals, ParametersAreReplacedOnce) {
  std::string out = "DO ";
  mysql::append_statement("$2, $1, $2, $3, $4",
                          {int64_t{-7}, sql::Text{"$1"}, sql::Param(), sql::Bytes{}}, out);
  EXPECT_EQ(out, "DO X'2431', -7, X'2431', NULL, X''");
}

}  // namespace
}  // namespace keelson::tests
