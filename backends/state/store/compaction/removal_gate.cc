#include "backends/state/store/compaction/removal_gate.h"

#include <algorithm>
#include <chrono>

#include "api/base/check.h"

namespace keelson::store {

void RemovalGate::unpin(base::MonotonicTime since) {
  const base::MonotonicTime now = env_.clock.now();
  const base::MonotonicTime until =
      now + std::min<base::Duration>(now - since, std::chrono::minutes(1));
  base::MonotonicTime before = priority_until_;
  while (before < until && !priority_until_.compare_exchange_weak(before, until)) {
  }
}

base::MonotonicTime RemovalGate::begin_yield() {
  constexpr base::Duration kMinYield = std::chrono::milliseconds(50);
  if (!deps_.slot.read()->removal_due()) return {};
  deps_.wake();
  return env_.clock.now() + std::max(kMinYield, priority_left());
}

base::Duration RemovalGate::yield_pause(base::MonotonicTime until) const {
  constexpr base::Duration kPollInterval = std::chrono::milliseconds(2);
  if (env_.clock.now() >= until || deps_.member.stopped()) return base::Duration::zero();
  return deps_.slot.read()->removal_due() ? kPollInterval : base::Duration::zero();
}

void RemovalGate::yield_to_removal() {
  KEELSON_CHECK(!deps_.slot.holds_apply_lock(), "the apply thread does not wait for itself");
  const base::MonotonicTime until = begin_yield();
  for (base::Duration pause; (pause = yield_pause(until)) > base::Duration::zero();)
    env_.threads.sleep(pause);
}

}  // namespace keelson::store
