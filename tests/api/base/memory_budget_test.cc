// Reservations beside a state that grows.
#include "api/base/memory_budget.h"

#include <gtest/gtest.h>

#include <chrono>
#include <utility>
#include <vector>

namespace keelson::base {
namespace {

TEST(MemoryBudget, HasWhatTheStateLeavesButNeverLessThanItsMinimum) {
  const auto budget = std::make_shared<MemoryBudget>(100, 10);
  budget->set_state_bytes(40, 40);
  Reservation first = budget->try_reserve(50);
  ASSERT_NE(first, nullptr);
  EXPECT_EQ(budget->try_reserve(11), nullptr);
  EXPECT_NE(budget->try_reserve(10), nullptr);
  budget->set_state_bytes(500, 500);
  first.reset();
  EXPECT_EQ(budget->try_reserve(11), nullptr);
  EXPECT_NE(budget->try_reserve(10), nullptr);
}

TEST(MemoryBudget, KeepsTheHeadroomFromLargeReservationsAndHalfOfItFromWatches) {
  constexpr int64_t kOrdinary = MemoryBudget::kMaxOrdinaryBytes;
  const auto budget = std::make_shared<MemoryBudget>(10 * kOrdinary, 0, 2 * kOrdinary);
  const Reservation hoarded = budget->try_reserve(10 * kOrdinary);
  EXPECT_EQ(budget->try_reserve(kOrdinary + 1), nullptr);
  const Reservation unread = budget->try_reserve(kOrdinary, MemoryBudget::Priority::kLow);
  EXPECT_NE(unread, nullptr);
  EXPECT_EQ(budget->try_reserve(1, MemoryBudget::Priority::kLow), nullptr);
  EXPECT_NE(budget->try_reserve(kOrdinary), nullptr);
}

TEST(MemoryBudget, AWaitEndsWhenTheBytesAreFreedOrAtItsDeadline) {
  const auto budget = std::make_shared<MemoryBudget>(100, 0);
  auto response = share_reserved("bytes", budget->overdraw(90));
  EXPECT_EQ(*response, "bytes");
  const MonotonicTime start;
  std::vector<Reservation> results;
  for (const int seconds : {1, 3}) {
    budget->reserve(50, MemoryBudget::Priority::kNormal, start + std::chrono::seconds(seconds),
                    [&](Reservation memory) { results.push_back(std::move(memory)); });
  }
  EXPECT_EQ(budget->try_reserve(1), nullptr) << "it would overtake them";
  budget->expire(start + std::chrono::seconds(2));
  ASSERT_EQ(results.size(), 1u);
  EXPECT_EQ(results[0], nullptr);
  response.reset();
  ASSERT_EQ(results.size(), 2u);
  EXPECT_EQ(budget->reserved(), 50);
  EXPECT_FALSE(budget->has_waiters());
}

TEST(MemoryBudget, TheCacheYieldsToTheLargestWaiterOnly) {
  const auto budget = std::make_shared<MemoryBudget>(100, 10);
  budget->set_state_bytes(70, 20);
  EXPECT_EQ(budget->capacity(), 80);
  EXPECT_GT(budget->max_state_bytes(), 100);
  std::vector<Reservation> results;
  for (const int bytes : {60, 50, 50}) {
    budget->reserve(bytes, MemoryBudget::Priority::kNormal, MonotonicTime(),
                    [&](Reservation memory) { results.push_back(std::move(memory)); });
  }
  EXPECT_EQ(budget->max_state_bytes(), 40);
  EXPECT_EQ(budget->reserved(), 0);
  budget->set_state_bytes(40, 20);
  EXPECT_EQ(budget->reserved(), 60);
  EXPECT_EQ(budget->max_state_bytes(), 40);
  budget->expire(MonotonicTime() + std::chrono::seconds(1));
  results.clear();
  EXPECT_GT(budget->max_state_bytes(), 100);
}

TEST(MemoryBudget, RoomToGrowKeepsARequestPossibleAndOrdinary) {
  constexpr int64_t kOrdinary = MemoryBudget::kMaxOrdinaryBytes;
  const MemoryBudget budget(10 * kOrdinary, 0);
  EXPECT_EQ(budget.with_room_to_grow(100), 125);
  EXPECT_EQ(budget.with_room_to_grow(kOrdinary - 1), kOrdinary);
  EXPECT_EQ(budget.with_room_to_grow(9 * kOrdinary), 10 * kOrdinary);
  EXPECT_EQ(budget.with_room_to_grow(11 * kOrdinary), 11 * kOrdinary);
}

}  // namespace
}  // namespace keelson::base
