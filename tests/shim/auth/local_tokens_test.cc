// The lifetime of tokens that are not in the log. compat/access uses them on degraded members.
#include "shim/auth/local_tokens.h"

#include <gtest/gtest.h>

#include <chrono>

#include "tests/support/manual_clock.h"

namespace keelson::auth {
namespace {

using namespace std::chrono_literals;

TEST(LocalTokens, EndWithoutUseOrWithTheAuthRevision) {
  tests::ManualClock clock;
  LocalTokens tokens(60s, clock);
  for (const char* token : {"used", "idle"}) ASSERT_TRUE(tokens.add(token, {"ann", 7}));
  clock.advance(59s);
  EXPECT_EQ(tokens.find("used", 7).value().user, "ann");
  clock.advance(59s);
  EXPECT_FALSE(tokens.find("idle", 7));
  EXPECT_TRUE(tokens.find("used", 7));
  EXPECT_FALSE(tokens.find("used", 8));
}

TEST(LocalTokens, AConnectionThatOnlyLogsInIsSentElsewhere) {
  tests::ManualClock clock;
  LocalTokens tokens(60s, clock);
  for (int i = 1; i <= 6; ++i) {
    const std::string number = std::to_string(i);
    EXPECT_EQ(tokens.add("unused" + number, {"ann", 7, true, "a:1"}), i % 3 != 0);
    EXPECT_TRUE(tokens.add("used" + number, {"ann", 7, true, "a:2"}));
    EXPECT_TRUE(tokens.find("used" + number, 7));
    EXPECT_TRUE(tokens.add("confirmed" + number, {"ann", 7, false, "a:3"}));
  }
}

}  // namespace
}  // namespace keelson::auth
