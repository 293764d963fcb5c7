// Defers the wake-ups that a thread causes while it handles many requests in a row. A woken thread
// may preempt it, and would otherwise find one request at a time.
#pragma once

#include <memory>

namespace keelson::base {

// What another thread waits on. REQUIRES: owned by a shared_ptr, which a batch shares.
class Wakeable : public std::enable_shared_from_this<Wakeable> {
 public:
  virtual ~Wakeable() = default;
  virtual void wake() = 0;  // thread-safe
  // Calls wake() once at the end of this thread's outermost WakeBatch; without one, at once.
  void wake_after_batch();
};

// Applies to the thread that creates it, and may be nested. That thread must not block meanwhile.
class WakeBatch {
 public:
  WakeBatch();
  ~WakeBatch();
  WakeBatch(const WakeBatch&) = delete;
  WakeBatch& operator=(const WakeBatch&) = delete;
};

}  // namespace keelson::base
