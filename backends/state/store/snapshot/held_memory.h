// How much memory snapshots may keep from being given back: half of what was free when the first of
// those that overlap began.
#pragma once

#include <algorithm>
#include <cstdint>

#include "api/base/mutex.h"

namespace keelson::store {

// Thread-safe. Bytes throughout.
class HeldMemory {
 public:
  // A snapshot begins or ends; `used` is what the data occupies.
  void open(int64_t used) {
    base::Lock lock(mutex_);
    if (open_++ == 0) used_at_first_ = used;
  }
  void close() {
    base::Lock lock(mutex_);
    --open_;
  }
  bool any() const {
    base::Lock lock(mutex_);
    return open_ > 0;
  }
  // A store that is full already may still be saved: a fiftieth of the limit is always left.
  bool short_of(int64_t limit, int64_t used) const {
    base::Lock lock(mutex_);
    return used - used_at_first_ > std::max((limit - used_at_first_) / 2, limit / 50);
  }

 private:
  mutable base::Mutex mutex_;
  int open_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t used_at_first_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace keelson::store
