// Undoes the heap fragmentation that a compaction leaves when the surviving records are scattered.
#pragma once

#include <optional>

#include "api/base/clock.h"
#include "api/base/heap.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/engine_slot.h"

namespace keelson::store {

// Never blocks.
class HeapCompactor {
 public:
  // Does nothing if `heap` is null.
  HeapCompactor(base::Heap* heap, EngineSlot& slot) : heap_(heap), slot_(slot) {}

  // Records were freed: measure the fragmentation shortly.
  void schedule(base::MonotonicTime now) KEELSON_APPLY_LOCKED;
  // Does one bounded slice of work. True if there is more to do at once.
  bool slice(base::MonotonicTime now) KEELSON_APPLY_LOCKED;

 private:
  bool fragmented() const KEELSON_APPLY_LOCKED;

  base::Heap* const heap_;
  EngineSlot& slot_;
  std::optional<base::MonotonicTime> check_at_ ABSL_GUARDED_BY(apply_lock);
  std::optional<engine::Relocation> pass_ ABSL_GUARDED_BY(apply_lock);
};

}  // namespace keelson::store
