#include "api/base/memory_budget.h"

#include <algorithm>
#include <utility>

namespace keelson::base {

int64_t MemoryBudget::capacity() const {
  return std::max(min_capacity_, total_ - state_.load(std::memory_order_relaxed));
}

int64_t MemoryBudget::reserved() const {
  const Lock lock(mutex_);
  return reserved_;
}

Reservation MemoryBudget::reserve(int64_t bytes, Duration timeout, Priority priority) {
  const bool ordinary = bytes <= kMaxOrdinaryBytes, normal = priority == Priority::kNormal;
  const int64_t headroom = !ordinary ? 0 : normal ? headroom_ : headroom_ / 2;
  {
    Lock lock(mutex_);
    const auto fits = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
      return reserved_ + bytes <= capacity() + headroom;
    };
    if (timeout == Duration::zero()) {
      if (waiting_ > 0 || !fits()) return nullptr;
    } else {
      waiting_ += ordinary && normal;
      const bool room = lock.wait_for(released_, timeout, fits);
      waiting_ -= ordinary && normal;
      if (!room) return nullptr;
    }
    reserved_ += bytes;
  }
  return make_reservation(bytes);
}

Reservation MemoryBudget::overdraw(int64_t bytes) {
  {
    const Lock lock(mutex_);
    reserved_ += bytes;
  }
  return make_reservation(bytes);
}

Reservation MemoryBudget::make_reservation(int64_t bytes) {
  const bool scarce = heap_ != nullptr && state_ + reserved() > total_ - total_ / 4;
  if (scarce && (since_purge_ += bytes) > total_ / 64) {
    since_purge_ = 0;
    heap_->purge();
  }
  return {this, [self = shared_from_this(), bytes](const void*) {
            const Lock lock(self->mutex_);
            self->reserved_ -= bytes;
            self->released_.notify_all();
          }};
}

std::shared_ptr<const std::string> share_reserved(std::string bytes, Reservation memory) {
  const auto both = std::make_shared<const std::pair<Reservation, std::string>>(std::move(memory),
                                                                                std::move(bytes));
  return {both, &both->second};
}

}  // namespace keelson::base
