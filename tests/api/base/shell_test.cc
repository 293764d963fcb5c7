// Words of the commands that are printed for pasting.
#include "api/base/shell.h"

#include <gtest/gtest.h>

namespace keelson::base {
namespace {

TEST(ShellWord, QuotesWhatAShellWouldInterpret) {
  EXPECT_EQ(shell_word("role/a-b"), "role/a-b");
  EXPECT_EQ(shell_word("$(x) \\é"), "'$(x) \\é'");
}

// The commands that take an undo back had the escape sequences and newlines of a Role's name.
TEST(ShellWord, HasNoRawControlCharacter) {
  EXPECT_EQ(shell_word("a\x1b[2J\n"), R"($'a\x1b[2J\x0a')");
  EXPECT_EQ(shell_word("\u009b\u061c\xff"), R"($'\xc2\x9b\xd8\x9c\xff')");
  EXPECT_EQ(shell_word("\t'; x \\"), R"($'\x09\x27; x \\')");
}

TEST(ShellWord, DoesNotEndAtANul) {
  EXPECT_EQ(shell_word(std::string_view("a\0z", 3)), R"($'a\\x00z')");
}

}  // namespace
}  // namespace keelson::base
