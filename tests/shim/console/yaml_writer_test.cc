// What yaml-cpp alone would write with another meaning. compat/console reads the text back with
// Kubernetes' parser.
#include "shim/console/yaml_writer.h"

#include <gtest/gtest.h>

namespace keelson::console {
namespace {

std::string yaml_of(std::string_view key, std::string_view value) {
  YamlWriter yaml(1 << 20);
  yaml.key(key);
  yaml.string(value);
  return std::move(yaml).finish();
}

TEST(YamlWriter, QuotesStringsThatResembleOtherTypes) {
  for (const std::string text : {"true", "no", "Y", "1e3", "0755", "0x1f", "1_000", "null", "~", "",
                                 "2026-01-31", "2026-01-31T14:05:00Z", "12:30:45", ".inf", "<<"})
    EXPECT_EQ(yaml_of(text, text), '"' + text + "\": \"" + text + "\"\n");
  EXPECT_EQ(yaml_of("ip", "10.0.0.1"), "ip: 10.0.0.1\n");
}

TEST(YamlWriter, KeepsTheLinesOfAFile) {
  EXPECT_EQ(yaml_of("f", "a\n\n\tb\n"), "f: |\n  a\n\n  \tb\n");
  EXPECT_EQ(yaml_of("f", "a\nb"), "f: |-\n  a\n  b\n");
  EXPECT_EQ(yaml_of("f", "a\n\n"), "f: |+\n  a\n\n");
  EXPECT_EQ(yaml_of("f|", " a|\nb"), "f|: |2-\n   a|\n  b\n");
}

TEST(YamlWriter, EscapesControlCharactersAndInvalidBytes) {
  EXPECT_EQ(yaml_of("\x7f", "é\r\n\x01\xff\u0085\u2028\ufeff\uffff\U0010ffff"),
            R"("\x7f": "é\r\n\x01\xff\u0085\u2028\ufeff\uffff\U0010ffff")"
            "\n");
}

TEST(YamlWriter, MarksAKeyThatEscapesMakeTooLong) {
  const std::string text = yaml_of(std::string(300, '\x01'), "v");
  EXPECT_TRUE(text.starts_with("? \"\\x01"));
  EXPECT_TRUE(text.ends_with("\"\n: v\n"));
}

TEST(YamlWriter, WritesJsonWithItsTypes) {
  YamlWriter yaml(1000);
  yaml.key(7);
  yaml.json(R"({"a":{},"b":[[],null,1.10,"1"]})");
  EXPECT_EQ(std::move(yaml).finish(),
            "7:\n  a: {}\n  b:\n    - []\n    - null\n    - 1.10\n    - \"1\"\n");
}

// Indented, all lines would take 1 GB.
TEST(YamlWriter, CutsALongFileThatIsNestedDeeply) {
  constexpr size_t kLimit = 1 << 20;
  YamlWriter yaml(kLimit);
  for (int depth = 0; depth < 500; ++depth) {
    yaml.key("a");
    yaml.open_map();
  }
  std::string file;
  for (int line = 0; line < 1'000'000; ++line) file += "x\n";
  yaml.key("f");
  yaml.string(file);
  EXPECT_TRUE(yaml.full());
  EXPECT_EQ(std::move(yaml).finish().size(), kLimit + 1);
}

}  // namespace
}  // namespace keelson::console
