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

void RemovalGate::yield_to_removal() {
  constexpr base::Duration kMinWait = std::chrono::milliseconds(50);
  const auto done = [this] { return deps_.member.stopped() || !deps_.slot.read()->removal_due(); };
  if (env_.options.stepped || done()) return;
  KEELSON_CHECK(!deps_.slot.holds_apply_lock(), "the apply thread does not wait for itself");
  deps_.wake();
  base::Lock lock(mutex_);
  ++yielding_;
  lock.wait_for(changed_, std::max(kMinWait, priority_left()), done);
  --yielding_;
}

void RemovalGate::notify() {
  if (yielding_ == 0) return;
  const base::Lock lock(mutex_);
  changed_.notify_all();
}

}  // namespace keelson::store
