// Large responses and deletes against the store's memory budget.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/backends/state/store/native_member.h"

namespace keelson::store {
namespace {

using model::Error;

// 4 MB below "a", and 8 MB below "b".
class Budget : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_OK(member.start());
    for (int i = 0; i < 12; ++i)
      member.propose(
          put_command((i < 4 ? "a" : "b") + std::to_string(i), std::string(1'000'000, 'v')));
  }
  model::Reply erase(std::string_view from, std::string_view to) {
    return *member.propose(
        command_of(model::DeleteRangeRequest{.key = from, .range_end = to, .prev_kv = true}));
  }

  const std::shared_ptr<base::MemoryBudget> budget =
      std::make_shared<base::MemoryBudget>(0, 7'000'000);
  tests::SimDisk disk{1};
  NativeMember member{disk, 256 << 10, {.budget = budget}};
};

TEST_F(Budget, AListHoldsItsMemoryUntilItIsSentAndStopsNoGet) {
  EXPECT_EQ(member.range("b", "c").error, Error::kResponseExceedsMemory);
  model::Reply unsent = member.range("a", "b");
  ASSERT_EQ(unsent.error, Error::kNone);
  EXPECT_GT(budget->reserved(), 4'000'000);
  EXPECT_EQ(member.range("a", "b").error, Error::kMemoryBusy);
  EXPECT_EQ(member.range("a1").error, Error::kNone);
  unsent = {};
  EXPECT_EQ(budget->reserved(), 0);
  EXPECT_EQ(member.range("a", "b").error, Error::kNone);
}

TEST_F(Budget, ADeleteThatDoesNotFitHasNoEffect) {
  EXPECT_EQ(erase("b", "c").error, Error::kWriteExceedsMemory);
  {
    const model::Reply unsent = member.range("a", "b");
    EXPECT_EQ(erase("a", "b").error, Error::kMemoryBusy);
  }
  EXPECT_EQ(member.store().status().keys, 12);
  EXPECT_GT(erase("a", "b").body.size(), 4'000'000u);
  EXPECT_EQ(member.store().status().keys, 8);
  EXPECT_EQ(budget->reserved(), 0);
}

}  // namespace
}  // namespace keelson::store
