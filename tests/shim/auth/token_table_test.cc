// Expiry, removal and the bound of the token table.
#include "shim/auth/token_table.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace keelson::auth {
namespace {

using namespace std::chrono_literals;

TEST(TokenTable, CachedEntriesExpireAndAreRemoved) {
  TokenTable table, other;
  table.add("a", {"ann", 0, 10s}, 0s);
  table.add("b", {"bob", 0, 10s}, 0s);
  ASSERT_NE(table.find("a", 9s), nullptr);
  EXPECT_EQ(table.find("a", 10s), nullptr);
  EXPECT_EQ(other.find("a", 0s), nullptr);
  table.remove_user("ann");
  EXPECT_EQ(table.find("a", 0s), nullptr);
  ASSERT_NE(table.find("b", 0s), nullptr);
  table.clear();
  EXPECT_EQ(table.find("b", 0s), nullptr);
}

TEST(TokenTable, AFullTableDropsTheTokensClosestToExpiry) {
  TokenTable table(100);
  table.add("busy", {"ann", 0, 1h}, 0s);
  for (int i = 1; i <= 1000; ++i) table.add(std::to_string(i), {"bob", 0, i * 1s}, 0s);
  EXPECT_NE(table.find("busy", 0s), nullptr);
  for (int i = 1; i <= 900; ++i) EXPECT_EQ(table.find(std::to_string(i), 0s), nullptr) << i;
  for (int i = 930; i <= 1000; ++i) EXPECT_NE(table.find(std::to_string(i), 0s), nullptr) << i;
}

}  // namespace
}  // namespace keelson::auth
