// A failure that goes on is told once a minute, or when it is another one.
#include "backends/sql/log/repeated.h"

#include <gtest/gtest.h>

namespace keelson::sql {
namespace {

base::MonotonicTime at(int seconds) {
  return {std::chrono::seconds(seconds)};
}

TEST(Repeated, TellsWhatIsNew) {
  Repeated told;
  EXPECT_FALSE(told.end());
  EXPECT_TRUE(told.is_due("a", at(1)));
  EXPECT_FALSE(told.is_due("a", at(60)));
  EXPECT_TRUE(told.is_due("b", at(60)));
  EXPECT_FALSE(told.is_due("b", at(119)));
  EXPECT_TRUE(told.is_due("b", at(120)));
  EXPECT_TRUE(told.end());
  EXPECT_FALSE(told.end());
  EXPECT_TRUE(told.is_due("b", at(121)));
}

TEST(Repeated, AlternatingErrorsAreLoggedOnce) {
  Repeated errors;
  for (int second = 0; second < 60; ++second)
    EXPECT_EQ(errors.is_due(second % 2 == 0 ? "a" : "b", at(second)), second < 2);
}

}  // namespace
}  // namespace keelson::sql
