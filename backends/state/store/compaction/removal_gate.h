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

#include "api/base/clock.h"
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
  // Gives removal a turn, and returns when that ends at the latest.
  base::MonotonicTime begin_yield();
  // How long to pause before asking again. Zero once nothing is left to remove, `until` has passed,
  // or the member stops.
  base::Duration yield_pause(base::MonotonicTime until) const;
  // Both, for a thread that a client paces anyway. It blocks.
  void yield_to_removal();
  // What the open snapshots keep in memory.
  HeldMemory& held_memory() { return held_memory_; }

 private:
  base::Duration priority_left() const { return priority_until_.load() - env_.clock.now(); }
  void unpin(base::MonotonicTime since);

  const Environment env_;
  const Dependencies deps_;
  HeldMemory held_memory_;
  std::atomic<base::MonotonicTime> priority_until_{};
};

}  // namespace keelson::store
