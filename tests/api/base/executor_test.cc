// The order, the limits and the shutdown of an executor.
#include "api/base/executor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <latch>
#include <string>
#include <thread>
#include <vector>

#include "shim/os/system.h"
#include "tests/support/eventually.h"
#include "tests/support/manual_clock.h"
#include "tests/support/manual_threads.h"

namespace keelson::base {
namespace {

using namespace std::chrono_literals;
using enum JobStatus;
using testing::ElementsAre;
using testing::Pair;

class ExecutorTest : public testing::Test {
 protected:
  using Calls = std::vector<std::pair<std::string, JobStatus>>;

  Executor::Job record(std::string name) {
    return [this, name = std::move(name)](JobStatus status) {
      const Lock lock(mutex_);
      calls_.emplace_back(name, status);
    };
  }
  Calls await_calls(size_t count) {
    EXPECT_TRUE(tests::eventually([&] {
      const Lock lock(mutex_);
      return calls_.size() >= count;
    }));
    const Lock lock(mutex_);
    return calls_;
  }
  // Returns once one more thread of `executor` waits for `release_`.
  void occupy(Executor& executor) {
    const int before = occupied_;
    executor.post([this](JobStatus) {
      ++occupied_;
      release_.wait();
    });
    EXPECT_TRUE(tests::eventually([&] { return occupied_ > before; }));
  }

  os::SystemThreads threads_;
  tests::ManualClock clock_;
  std::latch release_{1};

 private:
  std::atomic<int> occupied_ = 0;
  Mutex mutex_;
  Calls calls_;
};

TEST_F(ExecutorTest, KeepsTheOrderExceptForUrgentJobs) {
  Executor executor(threads_, clock_, {.name = "test", .max_queued = 2});
  occupy(executor);
  EXPECT_TRUE(executor.post(record("first")));
  EXPECT_TRUE(executor.post(record("second")));
  EXPECT_FALSE(executor.post(record("third")));
  EXPECT_TRUE(executor.post({.urgent = true}, record("urgent")));
  release_.count_down();
  EXPECT_THAT(await_calls(4), ElementsAre(Pair("third", kQueueFull), Pair("urgent", kRun),
                                          Pair("first", kRun), Pair("second", kRun)));
}

TEST_F(ExecutorTest, WithoutAQueueEachJobNeedsAFreeThread) {
  Executor executor(threads_, clock_, {.name = "test", .max_threads = 3, .max_queued = 0});
  for (int i = 0; i < 3; ++i) occupy(executor);
  EXPECT_FALSE(executor.post(record("fourth")));
  release_.count_down();
  EXPECT_TRUE(tests::eventually([&] { return executor.post([](JobStatus) {}); }));
}

TEST_F(ExecutorTest, JobsExpireInTheQueue) {
  Executor executor(threads_, clock_, {.name = "test"});
  occupy(executor);
  executor.post({.timeout = 1s}, record("short"));
  executor.post({.timeout = 3s}, record("long"));
  clock_.advance(2s);
  release_.count_down();
  EXPECT_THAT(await_calls(2), ElementsAre(Pair("short", kExpired), Pair("long", kRun)));
}

TEST_F(ExecutorTest, TheNewestJobStartsFirstUnderOverload) {
  Executor executor(threads_, clock_, {.name = "test", .newest_first_after = 1s});
  occupy(executor);
  executor.post({.timeout = 1s}, record("expired"));
  executor.post(record("old"));
  clock_.advance(2s);
  executor.post(record("new"));
  executor.post(record("newest"));
  executor.post({.urgent = true}, record("urgent"));
  release_.count_down();
  EXPECT_THAT(await_calls(5),
              ElementsAre(Pair("urgent", kRun), Pair("expired", kExpired), Pair("newest", kRun),
                          Pair("new", kRun), Pair("old", kRun)));
}

TEST_F(ExecutorTest, AShortWaitIsNoOverload) {
  Executor executor(threads_, clock_, {.name = "test", .newest_first_after = 1s});
  occupy(executor);
  executor.post(record("first"));
  clock_.advance(1s);
  executor.post(record("second"));
  release_.count_down();
  EXPECT_THAT(await_calls(2), ElementsAre(Pair("first", kRun), Pair("second", kRun)));
}

TEST_F(ExecutorTest, DelayedJobsWaitForTheClock) {
  Executor executor(threads_, clock_, {.name = "test"});
  executor.post({.delay = 20ms}, record("later"));
  executor.post({.delay = 10ms}, record("soon"));
  executor.post(record("now"));
  EXPECT_THAT(await_calls(1), ElementsAre(Pair("now", kRun)));
  clock_.advance(20ms);
  EXPECT_THAT(await_calls(3),
              ElementsAre(Pair("now", kRun), Pair("soon", kRun), Pair("later", kRun)));
}

TEST_F(ExecutorTest, StopFinishesRunningJobsAndFailsTheOthers) {
  Executor executor(threads_, clock_, {.name = "test"});
  occupy(executor);
  executor.post(record("queued"));
  executor.post({.delay = 1h}, record("delayed"));
  std::thread stopper([&] { executor.stop(); });
  EXPECT_TRUE(tests::eventually([&] { return !executor.post([](JobStatus) {}); }));
  release_.count_down();
  stopper.join();
  EXPECT_FALSE(executor.post(record("late")));
  EXPECT_THAT(await_calls(0), ElementsAre(Pair("queued", kStopped), Pair("delayed", kStopped),
                                          Pair("late", kStopped)));
}

TEST_F(ExecutorTest, EveryJobIsCalledOnceWhileItStops) {
  std::atomic<int> called = 0, ended = 0, accepted = 0;
  Executor executor(
      threads_, clock_,
      {.name = "test", .max_threads = 3, .max_queued = 50, .after_job = [&] { ++ended; }});
  const auto post_many = [&] {
    for (int i = 0; i < 2000; ++i) accepted += executor.post([&](JobStatus) { ++called; }) ? 1 : 0;
  };
  std::thread poster(post_many);
  post_many();
  executor.stop();
  poster.join();
  EXPECT_EQ(called, 4000);
  EXPECT_EQ(ended, accepted);
}

TEST_F(ExecutorTest, OnlyUrgentJobsStartWhileItHoldsBack) {
  tests::ManualThreads threads(clock_);
  Duration pause = 1s;
  Executor executor(threads, clock_, {.name = "test", .hold_back = [&] { return pause; }});
  executor.post(record("ordinary"));
  executor.post({.urgent = true}, record("urgent"));
  threads.settle();
  EXPECT_THAT(await_calls(1), ElementsAre(Pair("urgent", kRun)));
  pause = 0s;
  clock_.advance(1s);
  threads.settle();
  EXPECT_THAT(await_calls(2), ElementsAre(Pair("urgent", kRun), Pair("ordinary", kRun)));
}

}  // namespace
}  // namespace keelson::base
