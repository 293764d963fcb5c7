#include "backends/state/store/apply/watchdog.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/base/check.h"

namespace keelson::store {
namespace {

constexpr base::Duration kSampleInterval = std::chrono::milliseconds(250);
// An idle applier runs a round twice a second.
constexpr base::Duration kMinStall = std::chrono::seconds(1);
constexpr int kStuckElectionTimeouts = 3;

// The samples that have found the applier at the same step.
struct Stall {
  uint64_t step = 0;
  base::MonotonicTime since = {};
  int64_t samples = 0;
  base::Duration counted{0};   // as lost time
  base::Duration reported{0};  // its length at the last report
};

}  // namespace

void Watchdog::start() {
  KEELSON_CHECK(deps_.loop.running(), "the recovery has no deadline");
  if (!env_.options.stepped) thread_ = env_.threads.start("apply-watch", [this] { run(); });
}

void Watchdog::stop() {
  {
    const base::Lock lock(mutex_);
    stopping_ = true;
    changed_.notify_one();
  }
  thread_.reset();
}

bool Watchdog::sleep() {
  base::Lock lock(mutex_);
  lock.wait_for(changed_, kSampleInterval,
                [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return stopping_; });
  return !stopping_;
}

void Watchdog::run() {
  const base::Duration stuck_after = kStuckElectionTimeouts * env_.options.election_timeout;
  Stall stall;
  while (sleep()) {
    const uint64_t step = deps_.progress.steps();
    const base::MonotonicTime now = env_.clock.now();
    if (env_.options.memory_budget != nullptr) env_.options.memory_budget->expire(now);
    if (step != stall.step) {
      stall = {step, now};
      continue;
    }
    // Bounded by the samples, because a pause of the whole process is not the applier's fault.
    const base::Duration stalled = std::min(now - stall.since, ++stall.samples * kSampleInterval);
    if (stalled < kMinStall) continue;
    deps_.progress.add_lost_time(stalled - std::exchange(stall.counted, stalled));
    expire_requests(now);
    if (stalled - stall.reported < stuck_after) continue;
    stall.reported = stalled;
    report_stuck(step, stalled);
  }
}

void Watchdog::expire_requests(base::MonotonicTime now) {
  deps_.proposals.expire(now);
  deps_.loop.expire(now);
  deps_.barriers.expire(now);
  deps_.leases.retry_all();
}

// Repeated while the stall lasts, since the member may be elected again.
void Watchdog::report_stuck(uint64_t step, base::Duration stalled) {
  deps_.progress.mark_stuck(step);
  KEELSON_LOG(env_.logger, kWarn, "applying log entries is stuck; check the disk",
              {"stalled", stalled});
  backends::RaftMembership* raft = deps_.log.raft_membership();
  if (raft != nullptr && deps_.log_state.leader().is_leader) raft->step_down([](model::Error) {});
}

}  // namespace keelson::store
