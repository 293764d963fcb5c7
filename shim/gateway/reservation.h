// One request's share of a total that all I/O threads count together.
#pragma once

#include <atomic>
#include <cstddef>

namespace keelson::gateway {

// Not thread-safe. `total` outlives it.
class Reservation {
 public:
  Reservation(std::atomic<size_t>& total, size_t limit) : total_(total), limit_(limit) {}
  ~Reservation() { resize(0); }
  Reservation(const Reservation&) = delete;
  Reservation& operator=(const Reservation&) = delete;

  // False, with no change, if the share would grow while the others have used up the limit. So a
  // single share may be of any size.
  bool resize(size_t size) {
    if (size == size_) return true;
    size_t total = total_;
    do {
      if (size > size_ && total - size_ >= limit_) return false;
    } while (!total_.compare_exchange_weak(total, total - size_ + size));
    size_ = size;
    return true;
  }
  size_t size() const { return size_; }

 private:
  std::atomic<size_t>& total_;
  const size_t limit_;
  size_t size_ = 0;
};

}  // namespace keelson::gateway
