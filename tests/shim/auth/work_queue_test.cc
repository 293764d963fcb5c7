// The bound and the shutdown of a work queue.
#include "shim/auth/work_queue.h"

#include <gtest/gtest.h>

#include <atomic>
#include <vector>

#include "shim/os/system.h"

namespace keelson::auth {
namespace {

TEST(WorkQueue, IsFullUntilAReservationEnds) {
  os::SystemThreads threads;
  WorkQueue queue(threads, "test", 1);
  std::vector<WorkQueue::Reservation> held(WorkQueue::kMaxBytes / WorkQueue::kRequestOverhead);
  for (WorkQueue::Reservation& each : held) ASSERT_TRUE(each = queue.reserve(0));
  EXPECT_FALSE(queue.reserve(0));
  held.pop_back();
  EXPECT_TRUE(queue.reserve(0));
}

TEST(WorkQueue, StopLosesNoJob) {
  os::SystemThreads threads;
  WorkQueue queue(threads, "test", 3);
  std::atomic<int> called = 0;
  for (int i = 0; i < 1000; ++i) queue.post([&](model::Error) { ++called; });
  queue.stop();
  EXPECT_EQ(called, 1000);
  model::Error late = model::Error::kNone;
  queue.post([&](model::Error error) { late = error; });
  EXPECT_EQ(late, model::Error::kStopped);
}

}  // namespace
}  // namespace keelson::auth
