// The last committed entry that is durable in this member's WAL. The store may be ahead of it, but
// the database file must not be. Thread-safe.
#pragma once

#include <condition_variable>

#include "api/base/ids.h"
#include "api/base/mutex.h"

namespace keelson::native {

class SavedIndex {
 public:
  void advance(Index index) {
    const base::Lock lock(mutex_);
    if (index <= index_) return;
    index_ = index;
    changed_.notify_all();
  }
  // Ends all waits, now and later.
  void stop_waiting() {
    const base::Lock lock(mutex_);
    waits_ = false;
    changed_.notify_all();
  }
  // Waits until `index` is saved, and returns whether it is.
  bool await(Index index) {
    base::Lock lock(mutex_);
    while (index_ < index && waits_) lock.wait(changed_);
    return index_ >= index;
  }

 private:
  base::Mutex mutex_;
  std::condition_variable changed_;
  Index index_ ABSL_GUARDED_BY(mutex_);
  bool waits_ ABSL_GUARDED_BY(mutex_) = true;
};

}  // namespace keelson::native
