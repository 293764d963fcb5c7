// Whether this member's database file is damaged. The store reports damage and asks about it on any
// thread, and the repair changes it on the log thread.
#pragma once

#include <atomic>

#include "backends/contract/storage.h"

namespace keelson::native {

// Thread-safe.
class DamageState {
 public:
  backends::Damage get() const { return damage_.load(std::memory_order_relaxed); }
  // No effect if damage is known already. `alone`: there is no peer to wait for.
  void report(bool alone) {
    using backends::Damage;
    Damage intact = Damage::kNone;
    damage_.compare_exchange_strong(intact, alone ? Damage::kUnrepairable : Damage::kRepairing);
  }
  void set(backends::Damage damage) { damage_ = damage; }

 private:
  std::atomic<backends::Damage> damage_{backends::Damage::kNone};
};

}  // namespace keelson::native
