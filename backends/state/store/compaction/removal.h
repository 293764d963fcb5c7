// Removes compacted rows from the engine, in slices between the apply thread's batches, and
// completes the requests that wait for that: physical compactions and defragmentations.
//
// Applying a compaction only makes the revisions unreadable. Removal pauses while rows are pinned
// (removal_gate.h), and as --compaction-batch-limit asks.
#pragma once

#include <optional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/compaction/heap_compactor.h"
#include "backends/state/store/compaction/removal_gate.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/wait_list.h"
#include "backends/state/store/write/quota.h"

namespace keelson::store {

class Removal {
 public:
  struct Dependencies {
    const LocalMember& member;
    EngineSlot& slot;
    RemovalGate& gate;
    Quota& quota;
    WakeApplier wake;
  };
  Removal(const Environment& env, const Dependencies& deps)
      : env_(env), deps_(deps), heap_compactor_(env.options.heap, deps.slot) {}

  // Thread-safe. Completes once the rows of all published compactions are freed, or with kTimeout.
  void wait_until_removed(base::Duration timeout, base::Done<model::Error> done);
  // Fails the waiting requests with kStopped. REQUIRES: the member has stopped.
  void stop();

  // Sends the reply to a physical compaction once its rows are removed.
  void respond_when_removed(Revision revision, model::Reply reply,
                            base::Done<model::Reply> done) KEELSON_APPLY_LOCKED;
  void reset(Revision compacted) KEELSON_APPLY_LOCKED;  // after the recovery
  // Likewise for an installed state, and completes the requests that waited in the previous one.
  void on_install(Revision compacted) KEELSON_APPLY_LOCKED;
  // Call it after each publication. True if that contained a compaction.
  bool on_published(Revision compacted) KEELSON_APPLY_LOCKED;
  // True if there is more to do at once.
  bool run_slice() KEELSON_APPLY_LOCKED;
  // The end of the current pause, when run_slice() is due again.
  std::optional<base::MonotonicTime> paused_until() const KEELSON_APPLY_LOCKED {
    return paused_until_;
  }
  void expire(base::MonotonicTime now) KEELSON_APPLY_LOCKED;

 private:
  struct Waiting {
    Revision revision = 0;                        // of the compaction
    std::optional<base::MonotonicTime> deadline;  // only a defragmentation has one
    base::Done<model::Error> done;
  };

  static void complete(std::vector<Waiting> requests, model::Error error);
  bool remove_paced(base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  void measure(base::MonotonicTime begun, uint64_t removed_before) KEELSON_APPLY_LOCKED;

  const Environment env_;
  const Dependencies deps_;
  WaitList<Waiting> waiting_;
  HeapCompactor heap_compactor_;

  uint64_t batch_rows_ ABSL_GUARDED_BY(apply_lock) = 0;  // removed since the last pause
  std::optional<base::MonotonicTime> paused_until_ ABSL_GUARDED_BY(apply_lock);
  Revision compacted_ ABSL_GUARDED_BY(apply_lock) = -1;
  // Set while the rows of the last compaction are being removed.
  std::optional<base::MonotonicTime> started_ ABSL_GUARDED_BY(apply_lock);
};

}  // namespace keelson::store
