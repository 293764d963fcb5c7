// Shares the rows between compaction, which removes them, and the hashes, snapshots and checkpoints
// that pin them.
//
// Pins that follow each other without a gap would starve removal. So after a pin, removal has
// priority for as long as the pin lasted, but at most a minute: a client may read a snapshot for
// hours.
//
// Thread-safe. Checked: the holder of the apply lock, which does the removal, never waits for it.
#pragma once

#include <atomic>
#include <condition_variable>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/snapshot/held_memory.h"

namespace keelson::store {

class RemovalGate {
 public:
  struct Dependencies {
    const LocalMember& member;
    const EngineSlot& slot;
    WakeApplier wake;
  };
  RemovalGate(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  // Measures a pin. It must live at least as long as the engine's object that pins the rows.
  class Pinned {
   public:
    explicit Pinned(RemovalGate& gate) : gate_(gate), since_(gate.env_.clock.now()) {}
    ~Pinned() { gate_.unpin(since_); }
    Pinned(const Pinned&) = delete;
    Pinned& operator=(const Pinned&) = delete;

   private:
    RemovalGate& gate_;
    const base::MonotonicTime since_;
  };

  // If so, new pins should wait.
  bool removal_has_priority() const {
    return priority_left() > base::Duration(0) && deps_.slot.read()->removal_due();
  }
  // Blocks until nothing is left to remove, removal's priority ends, or the member stops.
  void yield_to_removal();
  // Call it after a slice of removal, and after the stop. One atomic load while no thread yields.
  void notify();
  // What the open snapshots keep in memory.
  HeldMemory& held_memory() { return held_memory_; }

 private:
  base::Duration priority_left() const { return priority_until_.load() - env_.clock.now(); }
  void unpin(base::MonotonicTime since);

  const Environment env_;
  const Dependencies deps_;
  HeldMemory held_memory_;
  std::atomic<base::MonotonicTime> priority_until_{};
  base::Mutex mutex_;
  std::condition_variable changed_;
  std::atomic<int> yielding_{0};
};

}  // namespace keelson::store
