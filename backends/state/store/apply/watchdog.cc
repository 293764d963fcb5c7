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

}  // namespace

void Watchdog::start() {
  KEELSON_CHECK(deps_.loop.running(), "the recovery has no deadline");
  worker_.start();
}

base::Duration Watchdog::step() {
  const base::MonotonicTime now = env_.clock.now();
  if (env_.options.memory_budget != nullptr) env_.options.memory_budget->expire(now);
  sample(now);
  return kSampleInterval;
}

void Watchdog::sample(base::MonotonicTime now) {
  const uint64_t step = deps_.progress.steps();
  if (step != stall_.step) {
    stall_ = {step, now};
    return;
  }
  // Bounded by the samples, because a pause of the whole process is not the applier's fault.
  const base::Duration stalled = std::min(now - stall_.since, ++stall_.samples * kSampleInterval);
  if (stalled < kMinStall) return;
  deps_.progress.add_lost_time(stalled - std::exchange(stall_.counted, stalled));
  expire_requests(now);
  if (stalled - stall_.reported < kStuckElectionTimeouts * env_.options.election_timeout) return;
  stall_.reported = stalled;
  report_stuck(step, stalled);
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
