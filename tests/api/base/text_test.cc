// The edge cases of the helpers for text and percent escapes.
#include "api/base/text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/base/url.h"

namespace keelson::base {
namespace {

TEST(Text, SplitsAndTrims) {
  EXPECT_THAT(split("a,,b", ','), testing::ElementsAre("a", "", "b"));
  EXPECT_THAT(split("", ','), testing::ElementsAre(""));
  EXPECT_THAT(cut("a=b=c", '='), testing::Pair("a", "b=c"));
  EXPECT_THAT(cut("a", '='), testing::Pair("a", ""));
  EXPECT_EQ(trim(" \t a b \n"), "a b");
  EXPECT_EQ(trim("  "), "");
  EXPECT_EQ(trim(" a\r", " \t"), "a\r");
}

TEST(Text, ParsesOnlyWholeNumbersThatFit) {
  EXPECT_EQ(parse_number<uint8_t>("fF", 16), 255);
  EXPECT_EQ(parse_number<double>("0.5"), 0.5);
  for (const char* text : {"", "256", "-1", "+1", " 1", "1x"})
    EXPECT_EQ(parse_number<uint8_t>(text), std::nullopt) << text;
}

TEST(Text, KeepsIncompleteEscapes) {
  EXPECT_EQ(percent_encode("a/b ~\xff"), "a%2Fb%20~%FF");
  EXPECT_EQ(percent_decode("%41+%zz%%42%4"), "A+%zz%B%4");
  EXPECT_EQ(percent_decode("a%00b").size(), 3);
  EXPECT_EQ(unescape_uri("a%00b"), "a");
}

}  // namespace
}  // namespace keelson::base
