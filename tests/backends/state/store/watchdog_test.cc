// What a member does while applying stands still.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>
#include <utility>

#include "tests/backends/state/store/harness.h"
#include "tests/support/members_log.h"

namespace keelson::store {
namespace {

using namespace std::chrono_literals;
using model::Error;

class WatchdogTest : public testing::Test {
 protected:
  void SetUp() override { harness_.start(); }
  void TearDown() override { resume(); }

  // Blocks the apply thread in the response to a command that the log's thread does not apply.
  void stall() {
    Awaited<bool> blocked;
    propose_stall(1, blocked, resumed_);
    blocked.get();
  }
  void propose_stall(LeaseId id, Awaited<bool>& blocked, std::promise<void>& until) {
    auto block = [done = blocked.done(),
                  resumed = until.get_future()](const model::Reply&) mutable {
      std::move(done)(true);
      resumed.wait();
    };
    harness_.store().propose(command_of(model::LeaseGrantRequest{1000, id}), std::move(block));
  }
  void resume() { resumed_ = {}; }
  // The watchdog counts only time that has passed on the clock and in reality.
  void advance_until(const std::function<bool()>& condition, base::Duration step = 100ms) {
    Harness::eventually([&] {
      harness_.clock.advance(step);
      return condition();
    });
  }
  bool stuck() { return harness_.store().status().stuck; }

  tests::MembersLog log_;
  Harness harness_{log_};

 private:
  std::promise<void> resumed_;
};

TEST_F(WatchdogTest, AStuckLeaderStepsDownAndIsNotReadyUntilItResumes) {
  stall();
  advance_until([&] { return log_.step_downs > 0; });
  EXPECT_TRUE(stuck());
  resume();
  EXPECT_EQ(harness_.put("k", "v").error, Error::kNone);
  EXPECT_FALSE(stuck());
}

TEST_F(WatchdogTest, RequestsTimeOutWhileTheApplierIsStuck) {
  stall();
  Awaited<model::Reply> put = harness_.propose(put_command("k", "v"));
  Awaited<model::Error> barrier;
  harness_.store().read_barrier(barrier.done());
  Awaited<model::LeaseReply> renewal;
  harness_.store().lease_keep_alive(1, renewal.done());
  advance_until([&] { return put.ready() && barrier.ready() && renewal.ready(); });
  EXPECT_EQ(put.get().error, Error::kTimeout);
  EXPECT_EQ(barrier.get(), Error::kTimeout);
  EXPECT_EQ(renewal.get().error, Error::kTimeout);
  resume();
  EXPECT_EQ(harness_.value("k"), "v");
}

TEST_F(WatchdogTest, RequestsOfTheStuckBatchTimeOutOnce) {
  // Both commands queue up behind a first stall, and so form one batch.
  stall();
  const Index before = log_.status().committed;
  Awaited<bool> blocked;
  std::promise<void> resumed;
  propose_stall(2, blocked, resumed);
  Awaited<model::Reply> put = harness_.propose(put_command("k", "v"));
  Harness::eventually([&] { return log_.status().committed.value() == before.value() + 2; });
  resume();
  blocked.get();
  advance_until([&] { return put.ready(); });
  EXPECT_EQ(put.get().error, Error::kTimeout);
  resumed.set_value();
  EXPECT_EQ(harness_.value("k"), "v");
}

TEST_F(WatchdogTest, AStallDoesNotCountAgainstALease) {
  constexpr LeaseId kHeldLease = 2;
  ASSERT_EQ(harness_.propose(command_of(model::LeaseGrantRequest{3, kHeldLease})).get().error,
            Error::kNone);
  ASSERT_EQ(harness_.put("held", "v", kHeldLease).error, Error::kNone);
  stall();
  advance_until([&] { return stuck(); }, 1ms);  // slower than reality, so all of it counts
  resume();
  harness_.turn();
  Awaited<model::LeaseReply> renewal;
  harness_.store().lease_keep_alive(kHeldLease, renewal.done());
  EXPECT_EQ(renewal.get().lease.remaining_ttl, 3);
  EXPECT_EQ(harness_.value("held"), "v");
  harness_.clock.advance(4s);
  Harness::eventually([&] { return harness_.value("held") == "(none)"; });
}

}  // namespace
}  // namespace keelson::store
