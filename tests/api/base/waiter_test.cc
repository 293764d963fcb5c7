// Waiting for callbacks.
#include "api/base/waiter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

namespace keelson::base {
namespace {

using namespace std::chrono_literals;

TEST(Waiter, GathersResultsInTheOrderOfTheRequests) {
  std::jthread responder;
  const auto results = Waiter().get<std::vector<int>>(1h, [&](auto done) {
    responder = std::jthread([each = gather<int>(2, std::move(done))]() mutable {
      std::move(each[1])(20);
      std::move(each[0])(10);
    });
  });
  EXPECT_THAT(results, testing::Optional(testing::ElementsAre(10, 20)));
}

TEST(Waiter, ACallbackMayComeAfterTheWaiterIsGone) {
  Done<int> late;
  EXPECT_FALSE(Waiter().get<int>(1ms, [&](Done<int> done) { late = std::move(done); }));
  std::move(late)(1);
}

TEST(Waiter, StopEndsAllWaits) {
  Waiter waiter;
  EXPECT_TRUE(waiter.sleep(1ms));
  const std::jthread sleeper([&] { EXPECT_FALSE(waiter.sleep(1h)); });
  EXPECT_FALSE(waiter.get<int>(1h, [&](Done<int>) { waiter.stop(); }));
}

}  // namespace
}  // namespace keelson::base
