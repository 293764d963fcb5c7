// Undoes the heap fragmentation that a compaction leaves when the surviving records are scattered.
#pragma once

#include <optional>

#include "api/base/clock.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"

namespace keelson::store {

// Never blocks. Does nothing without StoreOptions::heap.
class HeapCompactor {
 public:
  explicit HeapCompactor(Common& common) : common_(common) {}

  // Records were freed: measure the fragmentation shortly.
  void schedule(base::MonotonicTime now) KEELSON_WITH_TURN;
  // Does one bounded slice of work. True if there is more to do at once.
  bool slice(base::MonotonicTime now) KEELSON_WITH_TURN;

 private:
  bool fragmented() const KEELSON_WITH_TURN;

  Common& common_;
  std::optional<base::MonotonicTime> check_at_ KEELSON_OF_TURN;
  std::optional<engine::Relocation> pass_ KEELSON_OF_TURN;
};

}  // namespace keelson::store
