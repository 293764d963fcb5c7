// The LeaseCheckpoint feature gate: the leader periodically replicates the remaining TTL of long
// leases, so that a leader change or restart does not reset them to their full TTL.
#pragma once

#include <atomic>
#include <optional>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/auth/authorizer.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"

namespace keelson::store {

class LeaseCheckpoints {
 public:
  struct Dependencies {
    EngineSlot& slot;
    const Authorizer& authorizer;
    Proposer& proposer;
  };
  LeaseCheckpoints(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  // Schedules the next pass over all leases for one interval after `now`.
  void restart(base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  // Does a bounded part of the pass that is due. A lost proposal is not retried before the next
  // pass. REQUIRES: this member leads in `term`, and its deadlines are valid.
  void tick(base::MonotonicTime now, Term term) KEELSON_APPLY_LOCKED;
  // True between reading remaining TTLs and queueing them in the log. Thread-safe.
  bool proposing() const { return proposing_; }

 private:
  const Environment env_;
  const Dependencies deps_;
  base::MonotonicTime due_ ABSL_GUARDED_BY(apply_lock);
  std::optional<LeaseId> cursor_
      ABSL_GUARDED_BY(apply_lock);  // the last lease visited by the current pass
  std::atomic<bool> proposing_{false};
};

}  // namespace keelson::store
