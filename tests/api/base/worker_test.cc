// When the steps of a worker run, and the two values that threads share without a lock.
#include "api/base/worker.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <utility>

#include "api/base/byte_account.h"
#include "api/base/published.h"
#include "shim/os/system.h"
#include "tests/support/eventually.h"

namespace keelson::base {
namespace {

TEST(Worker, NoWakeIsLost) {
  os::SystemThreads threads;
  std::atomic<int> asked = 0, seen = 0;
  Worker worker(threads, "test", [&] {
    seen = asked.load();
    return Worker::kWhenWoken;
  });
  worker.start();
  for (int round = 1; round <= 2000; ++round) {
    asked = round;
    worker.wake();
    while (seen != round) std::this_thread::yield();
  }
  EXPECT_EQ(seen, 2000);
}

TEST(Worker, AStepSaysWhenTheNextIsDue) {
  os::SystemThreads threads;
  std::atomic<int> steps = 0;
  Worker worker(threads, "test", [&]() -> Duration {
    return ++steps < 3 ? std::chrono::milliseconds(1) : Worker::kWhenWoken;
  });
  worker.start();
  EXPECT_TRUE(tests::eventually([&] { return steps == 3; }));
  worker.stop();
  worker.wake();
  EXPECT_EQ(steps, 3);
}

TEST(Published, AReaderNeverSeesAMixture) {
  struct Triple {
    uint64_t first = 0, second = 0, third = 0;
  };
  constexpr uint64_t kLast = 200'000;
  Published<Triple> published;
  std::thread writer([&] {
    for (uint64_t i = 1; i <= kLast; ++i) published.set({i, i, i});
  });
  uint64_t mixtures = 0;
  for (Triple seen; seen.first != kLast;) {
    const uint64_t before = seen.first;
    seen = published.get();
    if (seen.second != seen.first || seen.third != seen.first || seen.first < before) ++mixtures;
  }
  writer.join();
  EXPECT_EQ(mixtures, 0u);
}

TEST(ByteAccount, ReservationsReleaseThemselves) {
  ByteAccount account;
  ByteAccount::Reservation kept = account.reserve(1);
  {
    const ByteAccount::Reservation dropped = account.reserve(10);
    kept.merge(account.reserve(100));
    EXPECT_EQ(account.reserved(), 111);
  }
  EXPECT_EQ(account.reserved(), 101);
  ByteAccount::Reservation moved = account.reserve(1000);
  moved = std::move(kept);
  EXPECT_EQ(account.reserved(), 101);
  moved.release();
  EXPECT_EQ(account.reserved(), 0);
}

}  // namespace
}  // namespace keelson::base
