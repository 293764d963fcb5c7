// The LeaseCheckpoint feature gate: the leader periodically replicates the remaining TTL of long
// leases, so that a leader change or restart does not reset them to their full TTL.
#pragma once

#include <atomic>
#include <optional>
#include <utility>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

class LeaseCheckpoints {
 public:
  LeaseCheckpoints(Common& common, ProposeAsLeader propose)
      : common_(common), propose_(std::move(propose)) {}

  // Schedules the next pass over all leases for one interval after `now`.
  void restart(base::MonotonicTime now) KEELSON_WITH_TURN;
  // Does a bounded part of the pass that is due. A lost proposal is not retried before the next
  // pass. REQUIRES: this member leads in `term`, and its deadlines are valid.
  void tick(base::MonotonicTime now, Term term) KEELSON_WITH_TURN;
  // True between reading remaining TTLs and queueing them in the log. Thread-safe.
  bool proposing() const { return proposing_; }

 private:
  Common& common_;
  const ProposeAsLeader propose_;
  base::MonotonicTime due_ KEELSON_OF_TURN;
  std::optional<LeaseId> cursor_ KEELSON_OF_TURN;  // the last lease visited by the current pass
  std::atomic<bool> proposing_{false};
};

}  // namespace keelson::store
