// The memory that large responses may take together: what the process has, less what its state
// occupies now. The value cache yields to them. See docs/decisions/0019-memory-budget.md.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/heap.h"
#include "api/base/mutex.h"

namespace keelson::base {

// The bytes return to the budget when the last copy is destroyed, on any thread. That may run the
// callbacks of waiters.
using Reservation = std::shared_ptr<const void>;

// Thread-safe. Sizes are in bytes. REQUIRES: owned by a shared_ptr, which reservations share.
class MemoryBudget : public std::enable_shared_from_this<MemoryBudget> {
 public:
  // A get, the page of a list, or a put's event with its previous value.
  static constexpr int64_t kMaxOrdinaryBytes = int64_t{4} << 20;
  enum class Priority : uint8_t { kNormal, kLow };

  // `min_capacity` remains however large the state is. Ordinary reservations may together exceed
  // the capacity by `headroom`, so that large ones cannot starve them; those of Priority::kLow, by
  // half of it. `heap` is purged while little is left, since the pages that it keeps count against
  // the container too.
  MemoryBudget(int64_t total, int64_t min_capacity, int64_t headroom = 0, Heap* heap = nullptr)
      : total_(total), min_capacity_(min_capacity), headroom_(headroom), heap_(heap) {}

  // `required` is the part of `all` that cannot be evicted. May run the callbacks of waiters.
  void set_state_bytes(int64_t all, int64_t required);
  // What the state should shrink to, for the reservations that are held and the largest that waits.
  int64_t max_state_bytes() const { return max_state_.load(std::memory_order_relaxed); }
  int64_t capacity() const;  // the largest reservation that can succeed, once values are evicted
  int64_t reserved() const;
  // What a request asks for that has grown to `bytes` during a wait, so that it does not have to
  // wait again and again while the store grows.
  int64_t with_room_to_grow(int64_t bytes) const;

  bool has_waiters() const { return has_waiters_; }
  bool overdrawn() const;  // the headroom is used up too

  // Null if there is no room, or if that would overtake an ordinary reservation that waits.
  Reservation try_reserve(int64_t bytes, Priority priority = Priority::kNormal);
  // Calls `done` once there is room, or with null from the first expire() after the deadline. The
  // wait takes no thread.
  void reserve(int64_t bytes, Priority priority, MonotonicTime deadline, Done<Reservation> done);
  void expire(MonotonicTime now);
  // For memory that is needed whether or not there is room. Others wait until it has returned.
  Reservation overdraw(int64_t bytes);

 private:
  struct Waiter {
    int64_t bytes;
    Priority priority;
    MonotonicTime deadline;
    Done<Reservation> done;
  };

  static constexpr int64_t kNoLimit = INT64_MAX / 2;

  int64_t available() const;  // beside the state as it is
  void update_max_state() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool fits(int64_t bytes, Priority priority) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Reservation make_reservation(int64_t bytes);
  void release_and_serve(int64_t bytes, MonotonicTime now = MonotonicTime());

  const int64_t total_, min_capacity_, headroom_;
  Heap* const heap_;
  std::atomic<int64_t> state_{0}, required_{0}, max_state_{kNoLimit}, since_purge_{0};
  std::atomic<bool> has_waiters_{false};
  mutable Mutex mutex_;
  int64_t reserved_ ABSL_GUARDED_BY(mutex_) = 0;
  std::list<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);  // oldest first
};

// `bytes`, which keep `memory` for as long as they exist.
std::shared_ptr<const std::string> share_reserved(std::string bytes, Reservation memory);

}  // namespace keelson::base
