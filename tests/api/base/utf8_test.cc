// The walk over characters, and the formats that are built on it.
#include "api/base/utf8.h"

#include <gtest/gtest.h>

#include "api/base/bytes.h"

namespace keelson::base {
namespace {

TEST(Utf8, GivesARuleEachCharacterAndEachInvalidByte) {
  const EscapeRule describe = [](const Character& character) -> std::string {
    if (character.code == '-') return "";
    return (character.valid ? "U+" : "byte ") + hex_id(character.code) + ";";
  };
  EXPECT_EQ(escape("a-é日\U0010ffff\xe6\x97-\xc0\x80", describe),
            "U+61;-U+e9;U+65e5;U+10ffff;byte e6;byte 97;-byte c0;byte 80;");
}

TEST(Utf8, QuotesAsGoDoes) {
  EXPECT_EQ(go_quote(""), R"("")");
  EXPECT_EQ(go_quote("é\"\\\n\r\t\x01\x7f\xff"), R"("é\"\\\n\r\t\x01\x7f\xff")");
}

}  // namespace
}  // namespace keelson::base
