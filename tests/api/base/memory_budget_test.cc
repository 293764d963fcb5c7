// Reservations beside a state that grows.
#include "api/base/memory_budget.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

namespace keelson::base {
namespace {

TEST(MemoryBudget, HasWhatTheStateLeavesButNeverLessThanItsMinimum) {
  const auto budget = std::make_shared<MemoryBudget>(100, 10);
  budget->set_state_bytes(40);
  Reservation first = budget->reserve(50, {});
  ASSERT_NE(first, nullptr);
  EXPECT_EQ(budget->reserve(11, {}), nullptr);
  EXPECT_NE(budget->reserve(10, {}), nullptr);
  budget->set_state_bytes(500);
  first.reset();
  EXPECT_EQ(budget->reserve(11, {}), nullptr);
  EXPECT_NE(budget->reserve(10, {}), nullptr);
}

TEST(MemoryBudget, KeepsTheHeadroomFromLargeReservationsAndHalfOfItFromWatches) {
  constexpr int64_t kOrdinary = MemoryBudget::kMaxOrdinaryBytes;
  const auto budget = std::make_shared<MemoryBudget>(10 * kOrdinary, 0, 2 * kOrdinary);
  const Reservation hoarded = budget->reserve(10 * kOrdinary, {});
  EXPECT_EQ(budget->reserve(kOrdinary + 1, {}), nullptr);
  const Reservation unread = budget->reserve(kOrdinary, {}, MemoryBudget::Priority::kLow);
  EXPECT_NE(unread, nullptr);
  EXPECT_EQ(budget->reserve(1, {}, MemoryBudget::Priority::kLow), nullptr);
  EXPECT_NE(budget->reserve(kOrdinary, {}), nullptr);
}

TEST(MemoryBudget, AWaitEndsWhenTheBytesAreFreed) {
  const auto budget = std::make_shared<MemoryBudget>(100, 0);
  auto response = share_reserved("bytes", budget->overdraw(150));
  EXPECT_EQ(*response, "bytes");
  EXPECT_EQ(budget->reserve(1, std::chrono::milliseconds(1)), nullptr);
  const std::jthread client([&] { response.reset(); });
  EXPECT_NE(budget->reserve(100, std::chrono::minutes(1)), nullptr);
  EXPECT_EQ(budget->reserved(), 0);
}

}  // namespace
}  // namespace keelson::base
