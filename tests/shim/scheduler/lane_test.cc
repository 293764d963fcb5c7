// A lane in simulated time, before a store that serves one request after the other.
#include "shim/scheduler/lane.h"

#include <gmock/gmock.h>

#include <list>
#include <map>
#include <string>

#include "shim/scheduler/bandwidth.h"
#include "tests/support/manual_clock.h"

namespace keelson::scheduler {
namespace {

using namespace std::chrono_literals;
using model::Error;

class LaneTest : public testing::Test {
 protected:
  static constexpr CallerId kFlood = 1, kOther = 2;
  static constexpr base::Duration kStep = 100us;

  ~LaneTest() override {
    lane_->stop();
    run_due_jobs();
    running_.clear();
  }
  void open(int64_t fixed_seats, int64_t max_queued_bytes = 1 << 30) {
    const auto post = [this](base::Duration delay, base::Executor::Job job) {
      jobs_.emplace(clock_.now() + delay, std::move(job));
    };
    lane_.emplace(Lane::Options{.fixed_seats = fixed_seats,
                                .min_rate = 500,
                                .max_queued_bytes = max_queued_bytes,
                                .timeout = 8s},
                  Lane::Dependencies{clock_, metrics_, congestion_, post});
  }
  void submit(CallerId caller, char resource = 'a', int64_t bytes = 0) {
    ++callers_[caller].open;
    auto job = [=, this, since = clock_.now()](Error error, Ticket ticket) {
      if (error != Error::kNone) {
        --callers_[caller].open;
        return failed_[error].push_back(resource);
      }
      started_.push_back(resource);
      store_free_ = std::max(store_free_, clock_.now()) + service_;
      running_.push_back({std::move(ticket), caller, since, store_free_ + disk_});
    };
    if (Ticket ticket = lane_->try_start(caller, 1)) return job(Error::kNone, std::move(ticket));
    lane_->enqueue({caller, 1, static_cast<uint64_t>(resource), bytes}, job);
  }
  void run_due_jobs() {
    while (!jobs_.empty() && jobs_.begin()->first <= clock_.now())
      std::move(jobs_.extract(jobs_.begin()).mapped())(base::JobStatus::kRun);
  }
  // Each caller keeps so many requests open, and those of `every_` add some at their own pace.
  void run(base::Duration time, const std::map<CallerId, int>& load = {}) {
    for (auto& [id, caller] : callers_) caller = {.open = caller.open};
    for (; time > 0s; time -= kStep) {
      clock_.advance(kStep);
      for (; !running_.empty() && running_.front().ends <= clock_.now(); running_.pop_front()) {
        Totals& caller = callers_[running_.front().caller];
        --caller.open, ++caller.served;
        caller.worst = std::max(caller.worst, clock_.now() - running_.front().since);
        running_.front().ticket.release(Ticket::Outcome::kServed);
      }
      for (const auto& [id, open] : load) {
        for (int i = callers_[id].open; i < open; ++i) submit(id);
      }
      for (const auto& [id, period] : every_) {
        if (clock_.now().since_start % period == 0s) submit(id);
      }
      run_due_jobs();
    }
  }

  struct Running {
    Ticket ticket;
    CallerId caller;
    base::MonotonicTime since, ends;
  };
  struct Totals {
    int open = 0, served = 0;
    base::Duration worst{0};
  };
  tests::ManualClock clock_;
  base::Registry metrics_;
  Congestion congestion_;
  std::optional<Lane> lane_;
  std::multimap<base::MonotonicTime, base::Executor::Job> jobs_;
  std::list<Running> running_;
  base::Duration service_ = 200us, disk_ = 1ms;  // 5,000 requests per second
  base::MonotonicTime store_free_;
  std::map<CallerId, base::Duration> every_;
  std::map<CallerId, Totals> callers_;
  std::string started_;                  // the resources, in order
  std::map<Error, std::string> failed_;  // likewise
};

TEST_F(LaneTest, ResourcesTakeTurnsAndCallersDoNotWaitForEachOther) {
  open(1);
  for (const char resource : std::string("aaaabbc")) submit(kFlood, resource);
  submit(kOther, 'x');
  run(20ms);
  EXPECT_EQ(started_, "axabcaba");
}

TEST_F(LaneTest, AFullQueueRejectsTheLongestOne) {
  open(1, 550'000);
  for (int i = 0; i < 7; ++i) submit(kFlood, 'a', 100'000);
  submit(kFlood, 'b', 100'000);
  for (int i = 0; i < 2; ++i) submit(kOther, 'x', 100'000);
  EXPECT_EQ(failed_[Error::kRequestTooManyRequests], "aaa");
  lane_->stop();
  EXPECT_THAT(failed_[Error::kStopped], testing::UnorderedElementsAre('a', 'a', 'a', 'b', 'x'));
}

TEST_F(LaneTest, HungRequestsLoseTheirSeatsAndWaitsEnd) {
  open(1);
  disk_ = 1h;
  for (int i = 0; i < 100; ++i) submit(kFlood);
  run(1s);
  EXPECT_EQ(started_, "aa");
  run(8s);
  EXPECT_EQ(started_.size() + failed_[Error::kTimeout].size(), 100u);
}

TEST_F(LaneTest, ALastingBacklogRejectsOnlyItsOwnResource) {
  open(1);
  disk_ = 10ms;
  run(3900ms, {{kFlood, 600}});
  EXPECT_THAT(failed_, testing::IsEmpty());
  run(200ms, {{kFlood, 600}});
  submit(kFlood, 'b');
  run(30ms);
  EXPECT_THAT(failed_[Error::kRequestTooManyRequests], testing::MatchesRegex("a+"));
  EXPECT_THAT(started_, testing::Contains('b'));
}

TEST_F(LaneTest, AFloodIsSlowedOnlyWhileAnotherCallerGains) {
  open(0);
  every_[kOther] = 10ms;
  run(200ms);
  run(500ms, {{kFlood, 200}});
  EXPECT_GT(callers_[kOther].worst, 30ms);
  run(5s, {{kFlood, 200}});
  EXPECT_LT(callers_[kOther].worst, 10ms);
  EXPECT_GT(callers_[kFlood].served, 5 * 2000);
  every_[kOther] = 1s;
  run(2s, {{kFlood, 100}, {3, 100}});
  run(5s, {{kFlood, 100}, {3, 100}});
  EXPECT_GT(callers_[kFlood].served + callers_[3].served, 5 * 4700);
}

TEST_F(LaneTest, ASlowerDiskLeavesTheGuaranteedRateAndThenBecomesTheNorm) {
  open(0);
  every_[kOther] = 10ms;
  run(200ms);
  disk_ = 10ms;
  run(2s, {{kFlood, 50}});
  EXPECT_GT(callers_[kFlood].served, 2 * 480);
  run(20s, {{kFlood, 50}});
  run(1s, {{kFlood, 50}});
  EXPECT_GT(callers_[kFlood].served, 2500);
}

// Throttling cannot reduce such a load. Its queue used to grow until its requests were rejected.
TEST_F(LaneTest, ALoadThatComesAtItsOwnPaceIsServedWhole) {
  open(0);
  every_ = {{kOther, 10ms}, {kFlood, 500us}};
  run(200ms);
  disk_ = 10ms;
  run(5s);
  EXPECT_THAT(failed_, testing::IsEmpty());
  EXPECT_LT(callers_[kFlood].worst, 100ms);
}

TEST_F(LaneTest, AFloodWithAlmostASecondOfOpenRequestsIsHeldToTheGuaranteedRate) {
  open(0);
  every_[kOther] = 10ms;
  run(200ms);
  int served = 0;
  for (int i = 0; i < 1000; ++i) {
    congestion_.record_bystander(true);
    run(4ms, {{kFlood, 450}});
    if (i >= 500) served += callers_[kFlood].served;
  }
  EXPECT_NEAR(served, 2 * 500, 50);
}

TEST_F(LaneTest, AnotherResourceDoesNotProlongThrottling) {
  open(0);
  every_[kOther] = 10ms;
  run(200ms);
  base::Duration worst{0};
  for (int i = 0; i < 1000; ++i) {
    congestion_.record_bystander(true);
    submit(kFlood, 'b');
    run(4ms, {{kFlood, 1200}});
    worst = std::max(worst, callers_[kFlood].worst);
  }
  EXPECT_THAT(failed_, testing::IsEmpty());
  EXPECT_LT(worst, 1400ms);
}

TEST_F(LaneTest, TheBusiestCallerIsNotBlamedForTheLoadOfManyOthers) {
  open(0);
  run(200ms, {{kOther, 1}});
  std::map<CallerId, int> load = {{kFlood, 16}};
  for (CallerId id = kOther; id < kOther + 64; ++id) load[id] = 1;
  run(500ms, load);
  run(500ms, load);
  EXPECT_GT(callers_[kFlood].served, 15 * callers_[kOther].served);
}

TEST(Bandwidth, FollowsTheDelayOfSmallRequests) {
  const base::MonotonicTime now{1h};
  Congestion congestion;
  Bandwidth bandwidth(100, 1000, congestion);
  const auto seconds = [&](CallerId caller, size_t bytes, base::Duration later = 0s) {
    return std::chrono::round<std::chrono::seconds>(bandwidth.charge(caller, bytes, now + later))
        .count();
  };
  EXPECT_EQ(seconds(1, 100'000), 0);
  congestion.delayed.set(now);
  EXPECT_EQ(seconds(1, 1000), 1);
  for (int i = 0; i < 20; ++i) {
    congestion.harm += Congestion::kSlowWeight;
    seconds(1, 0);
  }
  EXPECT_EQ(seconds(1, 300), 1 + 3);
  EXPECT_EQ(seconds(2, 1000), 1) << "its transfer has delayed nobody";
  EXPECT_EQ(seconds(1, 100'000, 5s), 0);
}

TEST(Bandwidth, KeepsAShareBesideBusyBystanders) {
  Congestion congestion;
  Bandwidth bandwidth(8 << 20, 256 << 20, congestion);
  base::MonotonicTime now{1h}, paused_until;
  size_t sent = 0;
  for (int request = 0; request < 5000; ++request, now = now + 200us) {
    congestion.record_bystander(true);
    if (now < paused_until) continue;
    paused_until = now + bandwidth.charge(1, 64 << 10, now);
    sent += 64 << 10;
  }
  EXPECT_NEAR(sent >> 20, 73, 5);
}

}  // namespace
}  // namespace keelson::scheduler
