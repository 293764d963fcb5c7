// A lane in simulated time, before a store that processes one request after the other and then
// syncs them in groups.
#include "shim/scheduler/lane.h"

#include <gmock/gmock.h>

#include <cmath>
#include <functional>
#include <list>
#include <map>
#include <random>
#include <string>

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
  void open(int64_t total_seats, int64_t max_queued_bytes = 1 << 30) {
    const auto post = [this](base::Duration delay, base::Executor::Job job) {
      jobs_.emplace(clock_.now() + delay, std::move(job));
    };
    lane_.emplace(
        Lane::Options{
            .total_seats = total_seats, .max_queued_bytes = max_queued_bytes, .timeout = 8s},
        Lane::Dependencies{clock_, metrics_, post});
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
      running_.push_back({std::move(ticket), caller, since, store_free_});
    };
    if (Ticket ticket = lane_->try_start(caller, 1)) return job(Error::kNone, std::move(ticket));
    ++callers_[caller].queued;
    lane_->enqueue({caller, 1, static_cast<uint64_t>(resource), bytes}, job);
  }
  void sync() {
    if (clock_.now() < sync_ends_) return;
    for (; syncing_ > 0; --syncing_, running_.pop_front()) {
      Totals& caller = callers_[running_.front().caller];
      --caller.open, ++caller.served;
      caller.worst = std::max(caller.worst, clock_.now() - running_.front().since);
    }
    for (auto at = running_.begin(); at != running_.end() && at->processed <= clock_.now(); ++at)
      ++syncing_;
    if (syncing_ > 0) sync_ends_ = clock_.now() + sync_time_(syncing_);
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
      sync();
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
    base::MonotonicTime since, processed;
  };
  struct Totals {
    int open = 0, served = 0, queued = 0;
    base::Duration worst{0};
  };
  tests::ManualClock clock_;
  base::Registry metrics_;
  std::optional<Lane> lane_;
  std::multimap<base::MonotonicTime, base::Executor::Job> jobs_;
  std::list<Running> running_;
  base::Duration service_ = 20us;
  std::function<base::Duration(int requests)> sync_time_ = [](int) { return 1ms; };
  int syncing_ = 0;  // the first of running_
  base::MonotonicTime store_free_, sync_ends_;
  std::map<CallerId, base::Duration> every_;
  std::map<CallerId, Totals> callers_;
  std::string started_;                  // the resources, in order
  std::map<Error, std::string> failed_;  // likewise
};

TEST_F(LaneTest, ResourcesTakeTurnsAndCallersDoNotWaitForEachOther) {
  open(kGuaranteedSeats);
  for (const char resource : std::string("....aaabbc")) submit(kFlood, resource);
  submit(kOther, 'x');
  run(20ms);
  EXPECT_EQ(started_, "....xabcaba");
}

TEST_F(LaneTest, AFullQueueRejectsTheLongestOne) {
  open(kGuaranteedSeats, 550'000);
  for (int i = 0; i < kGuaranteedSeats + 6; ++i) submit(kFlood, 'a', 100'000);
  submit(kFlood, 'b', 100'000);
  for (int i = 0; i < kGuaranteedSeats + 1; ++i) submit(kOther, 'x', 100'000);
  EXPECT_EQ(failed_[Error::kRequestTooManyRequests], "aaa");
  lane_->stop();
  EXPECT_THAT(failed_[Error::kStopped], testing::UnorderedElementsAre('a', 'a', 'a', 'b', 'x'));
}

TEST_F(LaneTest, HungRequestsLoseTheirSeatsAndWaitsEnd) {
  open(kGuaranteedSeats);
  sync_time_ = [](int) { return 1h; };
  for (int i = 0; i < 200; ++i) submit(kFlood);
  run(1s);
  EXPECT_EQ(std::ssize(started_), 2 * kGuaranteedSeats);
  run(8s);
  EXPECT_THAT(failed_[Error::kTimeout], testing::Not(testing::IsEmpty()));
  EXPECT_EQ(started_.size() + failed_[Error::kTimeout].size(), 200u);
}

TEST_F(LaneTest, ALastingBacklogRejectsOnlyItsOwnResource) {
  open(kGuaranteedSeats);
  sync_time_ = [](int) { return 10ms; };
  run(3900ms, {{kFlood, 2400}});
  EXPECT_THAT(failed_, testing::IsEmpty());
  run(200ms, {{kFlood, 2400}});
  submit(kFlood, 'b');
  run(30ms);
  EXPECT_THAT(failed_[Error::kRequestTooManyRequests], testing::MatchesRegex("a+"));
  EXPECT_THAT(started_, testing::Contains('b'));
}

TEST_F(LaneTest, BusyCallersGetEqualSharesHoweverMuchTheyAsk) {
  open(100);
  const std::map<CallerId, int> load = {{kFlood, 2000}, {kOther, 100}};
  run(100ms, load);
  run(1s, load);
  EXPECT_NEAR(callers_[kOther].served, callers_[kFlood].served, 0.05 * callers_[kFlood].served);
}

// The parameter is how long a sync of so many requests takes.
class OnAnyDisk : public LaneTest,
                  public testing::WithParamInterface<std::function<base::Duration(int)>> {
 protected:
  OnAnyDisk() {
    sync_time_ = GetParam();
    every_[kOther] = 20ms;
  }
};

// A median of 4 ms and a 99th percentile of 25.
base::Duration uneven_sync(std::mt19937& random) {
  return std::chrono::microseconds(
      std::lround(std::lognormal_distribution(std::log(4000.0), 0.79)(random)));
}

INSTANTIATE_TEST_SUITE_P(
    Lane, OnAnyDisk,
    testing::Values([](int) { return 1ms; }, [](int) { return 30ms; },
                    [random = std::mt19937(56)](int) mutable { return uneven_sync(random); },
                    [syncs = 0](int) mutable { return ++syncs % 20 < 15 ? 2ms : 60ms; },
                    [](int requests) { return 1ms + requests * 100us; }));

TEST_P(OnAnyDisk, NobodyWaitsWhileASeatIsFree) {
  open(4096);
  run(2s);
  run(10s, {{kFlood, 32}});
  run(2s, {{kFlood, 1000}, {3, 1000}});
  EXPECT_THAT(failed_, testing::IsEmpty());
  EXPECT_THAT(metrics_.text(), testing::HasSubstr("wait_duration_seconds_count{class=\"\"} 0\n"));
}

TEST_P(OnAnyDisk, AFloodWaitsInItsOwnQueueAndKeepsTheStoreBusy) {
  constexpr int kSeats = 256;
  every_[kOther] = 200ms;
  open(kSeats);
  run(5s, {{kFlood, kSeats}});
  const Totals flood = callers_[kFlood], other = callers_[kOther];
  run(5s, {{kFlood, 10 * kSeats}});
  EXPECT_THAT(failed_, testing::IsEmpty());
  EXPECT_GT(callers_[kFlood].served, 0.8 * flood.served);
  EXPECT_EQ(callers_[kOther].queued, 0);
  EXPECT_LT(callers_[kOther].worst, 3 * other.worst);
}

}  // namespace
}  // namespace keelson::scheduler
