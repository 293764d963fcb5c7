// Rows are pinned, by hashes, snapshots and checkpoints, or removed by compaction. Who pins them
// back to back leaves removal as much time in between as the pin has lasted, at most a minute (a
// client may read a snapshot for hours); it would never get any.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>

#include "absl/functional/function_ref.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"

namespace keelson::store {

// Thread-safe.
class RemovalGate {
 public:
  explicit RemovalGate(base::Clock& clock) : clock_(clock) {}

  // Lives for as long as rows are pinned, or a little longer.
  class Pinned {
   public:
    explicit Pinned(RemovalGate& gate) : gate_(gate), begun_(gate.clock_.now()) {}
    ~Pinned() { gate_.unpinned(begun_); }
    Pinned(const Pinned&) = delete;
    Pinned& operator=(const Pinned&) = delete;

   private:
    RemovalGate& gate_;
    const base::MonotonicTime begun_;
  };

  // Whether it is removal's turn still, if there is something to remove.
  bool closed() const { return left() > base::Duration(0); }
  // Waits until `done`, which tell() has looked at again, but no longer than the turn lasts.
  void wait(absl::FunctionRef<bool()> done) {
    constexpr base::Duration kLeast = std::chrono::milliseconds(50);
    base::Lock lock(mutex_);
    ++awaited_;
    lock.wait_for(changed_, std::max(kLeast, left()), done);
    --awaited_;
  }
  // Removal went on. One atomic load while nobody waits.
  void tell() {
    if (awaited_ == 0) return;
    base::Lock lock(mutex_);
    changed_.notify_all();
  }

 private:
  base::Duration left() const { return base::Duration(until_) - clock_.now().since_start; }
  void unpinned(base::MonotonicTime begun) {
    const base::MonotonicTime now = clock_.now();
    const base::Duration turn = std::min<base::Duration>(now - begun, std::chrono::minutes(1));
    const int64_t until = (now + turn).since_start.count();
    int64_t before = until_;
    while (before < until && !until_.compare_exchange_weak(before, until)) {
    }
  }

  base::Clock& clock_;
  std::atomic<int64_t> until_{0};  // the end of removal's turn
  base::Mutex mutex_;
  std::condition_variable changed_;
  std::atomic<int> awaited_{0};
};

}  // namespace keelson::store
