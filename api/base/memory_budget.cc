#include "api/base/memory_budget.h"

#include <algorithm>
#include <utility>

namespace keelson::base {

void MemoryBudget::set_state_bytes(int64_t all, int64_t required) {
  required_.store(required, std::memory_order_relaxed);
  if (state_.exchange(all) > all && has_waiters_) release_and_serve(0);
}

int64_t MemoryBudget::capacity() const {
  return std::max(min_capacity_, total_ - required_.load(std::memory_order_relaxed));
}

int64_t MemoryBudget::available() const {
  return std::max(min_capacity_, total_ - state_);
}

// Waiters do not add up: they can take turns, and a flood of lists must not empty the cache.
void MemoryBudget::update_max_state() {
  int64_t needed = reserved_ - headroom_;
  for (const Waiter& waiter : waiters_)
    needed = std::max(needed, waiter.bytes + std::min(reserved_, headroom_));
  max_state_.store(needed > min_capacity_ ? total_ - needed : kNoLimit, std::memory_order_relaxed);
}

int64_t MemoryBudget::reserved() const {
  const Lock lock(mutex_);
  return reserved_;
}

int64_t MemoryBudget::with_room_to_grow(int64_t bytes) const {
  const int64_t larger = std::max(bytes, std::min(bytes + bytes / 4, capacity()));
  return bytes <= kMaxOrdinaryBytes ? std::min(larger, kMaxOrdinaryBytes) : larger;
}

bool MemoryBudget::overdrawn() const {
  return reserved() > available() + headroom_;
}

bool MemoryBudget::fits(int64_t bytes, Priority priority) const {
  const int64_t headroom = priority == Priority::kNormal ? headroom_ : headroom_ / 2;
  return reserved_ + bytes <= available() + (bytes <= kMaxOrdinaryBytes ? headroom : 0);
}

Reservation MemoryBudget::try_reserve(int64_t bytes, Priority priority) {
  {
    const Lock lock(mutex_);
    const auto comes_first = [](const Waiter& waiter) {
      return waiter.bytes <= kMaxOrdinaryBytes && waiter.priority == Priority::kNormal;
    };
    if (!fits(bytes, priority) || std::ranges::any_of(waiters_, comes_first)) return nullptr;
    reserved_ += bytes;
    update_max_state();
  }
  return make_reservation(bytes);
}

void MemoryBudget::reserve(int64_t bytes, Priority priority, MonotonicTime deadline,
                           Done<Reservation> done) {
  {
    const Lock lock(mutex_);
    waiters_.push_back({bytes, priority, deadline, std::move(done)});
    has_waiters_ = true;
  }
  release_and_serve(0);
}

void MemoryBudget::expire(MonotonicTime now) {
  release_and_serve(0, now);
}

void MemoryBudget::release_and_serve(int64_t bytes, MonotonicTime now) {
  std::list<Waiter> served, late;
  {
    const Lock lock(mutex_);
    reserved_ -= bytes;
    for (auto next = waiters_.begin(); next != waiters_.end();) {
      const auto waiter = next++;
      if (fits(waiter->bytes, waiter->priority)) {
        reserved_ += waiter->bytes;
        served.splice(served.end(), waiters_, waiter);
      } else if (waiter->deadline < now) {
        late.splice(late.end(), waiters_, waiter);
      }
    }
    has_waiters_ = !waiters_.empty();
    update_max_state();
  }
  for (Waiter& waiter : served) std::move(waiter.done)(make_reservation(waiter.bytes));
  for (Waiter& waiter : late) std::move(waiter.done)(nullptr);
}

Reservation MemoryBudget::overdraw(int64_t bytes) {
  {
    const Lock lock(mutex_);
    reserved_ += bytes;
    update_max_state();
  }
  return make_reservation(bytes);
}

Reservation MemoryBudget::make_reservation(int64_t bytes) {
  const bool scarce = heap_ != nullptr && state_ + reserved() > total_ - total_ / 4;
  if (scarce && (since_purge_ += bytes) > total_ / 64) {
    since_purge_ = 0;
    heap_->purge();
  }
  return {this,
          [self = shared_from_this(), bytes](const void*) { self->release_and_serve(bytes); }};
}

std::shared_ptr<const std::string> share_reserved(std::string bytes, Reservation memory) {
  const auto both = std::make_shared<const std::pair<Reservation, std::string>>(std::move(memory),
                                                                                std::move(bytes));
  return {both, &both->second};
}

}  // namespace keelson::base
