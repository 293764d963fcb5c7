// When deferred wake-ups happen.
#include "api/base/wake_batch.h"

#include <gtest/gtest.h>

#include <thread>

namespace keelson::base {
namespace {

struct CountedWakes final : Wakeable {
  void wake() override { ++count; }
  int count = 0;
};

TEST(WakeBatch, WakesOnceAtItsOutermostEndAndDefersNoOtherThread) {
  const auto target = std::make_shared<CountedWakes>();
  {
    const WakeBatch outer;
    for (int i = 0; i < 3; ++i) {
      const WakeBatch inner;
      target->wake_after_batch();
    }
    EXPECT_EQ(target->count, 0);
    std::thread([&] { target->wake_after_batch(); }).join();
    EXPECT_EQ(target->count, 1);
  }
  EXPECT_EQ(target->count, 2);
}

}  // namespace
}  // namespace keelson::base
