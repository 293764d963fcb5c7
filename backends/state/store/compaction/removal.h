// What compaction removes, in slices between the batches of the apply thread, and who waits for it:
// physical compactions, defragmentations, and whoever pins rows back to back.
#pragma once

#include <functional>
#include <optional>

#include "api/base/clock.h"
#include "api/base/ids.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/common.h"
#include "backends/state/store/compaction/heap_compactor.h"
#include "backends/state/store/compaction/removal_gate.h"
#include "backends/state/store/compaction/removal_waiters.h"
#include "backends/state/store/snapshot/held_memory.h"
#include "backends/state/store/write/quota.h"

namespace keelson::store {

class Removal {
 public:
  // `wake` makes the apply thread look for work.
  Removal(Common& common, SpaceWatch& space, std::function<void()> wake);

  // --- thread-safe ---

  // Held against removal by those who read rows.
  RemovalGate& gate() { return gate_; }
  // What snapshots keep in memory.
  HeldMemory& held_memory() { return held_memory_; }
  // It is removal's turn, and there is something to remove.
  bool has_turn() { return gate_.closed() && !removed(); }
  // Waits for as long as the turn lasts or something is left to remove.
  void give_turn();
  // The apply thread must have a turn after this. Answered by end_all() at the latest.
  void await(WaitingRemoval waiting) { waiters_.add(std::move(waiting)); }
  void end_all(model::Error error) { waiters_.end_all(error); }
  void stop() { gate_.tell(); }  // ends give_turn(), once Common::stopped is set

  // --- with the turn ---

  // Answers a physical compaction when its rows are removed.
  void await_physical(Revision revision, Answer answer) KEELSON_WITH_TURN;
  // The state is another one, or has just been loaded.
  void begin_at(Revision compacted) KEELSON_WITH_TURN;
  // Of a published batch. True when it holds a compaction.
  bool note(Revision compacted) KEELSON_WITH_TURN;
  // One slice. True when there is more to do at once.
  bool slice() KEELSON_WITH_TURN;
  // The end of the pause between two batches, if there is one. slice() is due then.
  std::optional<base::MonotonicTime> paused_until() const KEELSON_WITH_TURN {
    return paused_until_;
  }
  // Those whose patience is over.
  void expire(base::MonotonicTime now) KEELSON_WITH_TURN;

 private:
  bool removed() { return common_.stopped || !common_.slot.read()->removal_due(); }
  bool paced_work(base::MonotonicTime now) KEELSON_WITH_TURN;
  void measure(base::MonotonicTime begun, uint64_t removed_before) KEELSON_WITH_TURN;

  Common& common_;
  SpaceWatch& space_;
  const std::function<void()> wake_;
  RemovalGate gate_;
  HeldMemory held_memory_;
  RemovalWaiters waiters_;
  HeapCompactor heap_compactor_;

  uint64_t batch_rows_ KEELSON_OF_TURN = 0;  // removed since the last pause
  std::optional<base::MonotonicTime> paused_until_ KEELSON_OF_TURN;
  Revision compacted_ KEELSON_OF_TURN = -1;
  std::optional<base::MonotonicTime> started_
      KEELSON_OF_TURN;  // while rows of the last compaction are removed
};

}  // namespace keelson::store
