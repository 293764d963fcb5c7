// The thread "apply-watch", which acts while the applier makes no progress, as on a disk that
// hangs.
//
// After a second it times out waiting requests in the applier's place, and counts the time by which
// lease deadlines must move. After three election timeouts it marks the member as stuck and
// transfers the leadership. It never waits for the apply lock, so it also times out the waits for
// memory.
#pragma once

#include <cstdint>

#include "api/base/worker.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/apply_loop.h"
#include "backends/state/store/apply/apply_progress.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/lease/leases.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/read/barriers.h"
#include "backends/state/store/write/proposals.h"

namespace keelson::store {

// For the store's owner.
class Watchdog {
 public:
  struct Dependencies {
    backends::Log& log;
    const LogState& log_state;
    ApplyProgress& progress;
    ApplyLoop& loop;
    Proposals& proposals;
    Barriers& barriers;
    Leases& leases;
  };
  Watchdog(const Environment& env, const Dependencies& deps)
      : env_(env), deps_(deps), worker_(env.threads, "apply-watch", [this] { return step(); }) {}

  void start();  // REQUIRES: the loop has started
  void stop() { worker_.stop(); }

 private:
  // The samples that have found the applier at the same step.
  struct Stall {
    uint64_t step = 0;
    base::MonotonicTime since = {};
    int64_t samples = 0;
    base::Duration counted{0};   // as lost time
    base::Duration reported{0};  // its length at the last report
  };

  base::Duration step();
  void sample(base::MonotonicTime now);
  void expire_requests(base::MonotonicTime now);
  void report_stuck(uint64_t step, base::Duration stalled);

  const Environment env_;
  const Dependencies deps_;
  Stall stall_;
  base::Worker worker_;
};

}  // namespace keelson::store
