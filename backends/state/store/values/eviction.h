// Evicts values from memory to stay within the limit, and raises the CORRUPT alarm if an evicted
// value cannot be read back or repaired. A value can be evicted once the log's ValueStore has it on
// disk.
#pragma once

#include <optional>

#include "api/base/clock.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/values/unreadable_values.h"

namespace keelson::store {

class Eviction {
 public:
  struct Dependencies {
    const LocalMember& member;
    const LogState& log_state;
    EngineSlot& slot;
    UnreadableValues& unreadable;
    Proposer& proposer;
  };
  Eviction(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  // Call it after each batch. True if there is more to evict at once.
  bool run_slice() KEELSON_APPLY_LOCKED;
  // Whether entries must wait, because the memory limit is taken by values that can be evicted
  // soon. Proposals then queue up to their own limit, and a follower's leader slows down.
  bool must_wait() KEELSON_APPLY_LOCKED;

  // Whether they have waited so long for one checkpoint that its disk seems to hang.
  bool starved() const KEELSON_APPLY_LOCKED;

 private:
  bool cache_is_full() KEELSON_APPLY_LOCKED;
  bool crowds_responses(int64_t state_bytes) const KEELSON_APPLY_LOCKED;
  bool waits_for_reader() KEELSON_APPLY_LOCKED;
  void raise_alarm() KEELSON_APPLY_LOCKED;

  const Environment env_;
  const Dependencies deps_;
  bool evicting_ ABSL_GUARDED_BY(apply_lock) = false;  // the last result of run_slice()
  std::optional<base::MonotonicTime> waiting_since_ ABSL_GUARDED_BY(apply_lock);
  Revision stored_ ABSL_GUARDED_BY(apply_lock) = 0;  // at that time
  base::MonotonicTime next_alarm_ ABSL_GUARDED_BY(apply_lock);
};

}  // namespace keelson::store
