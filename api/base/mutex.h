// std::mutex with rules that clang checks (suite lint): what is ABSL_GUARDED_BY(a mutex) is touched
// only while that is held, and what has ABSL_EXCLUSIVE_LOCKS_REQUIRED is called only then.
#pragma once

#include <condition_variable>
#include <mutex>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "api/base/clock.h"

namespace keelson::base {

class ABSL_LOCKABLE Mutex {
 public:
  void lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() { mutex_.lock(); }
  void unlock() ABSL_UNLOCK_FUNCTION() { mutex_.unlock(); }

 private:
  friend class Lock;
  std::mutex mutex_;
};

// Holds a mutex to the end of the block, but for where it lets go in between. A condition is looked
// at in a loop around wait(), or in a lambda that says ABSL_EXCLUSIVE_LOCKS_REQUIRED.
class ABSL_SCOPED_LOCKABLE Lock {
 public:
  explicit Lock(Mutex& mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) : lock_(mutex.mutex_) {}
  ~Lock() ABSL_UNLOCK_FUNCTION() {}
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  void lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() { lock_.lock(); }
  void unlock() ABSL_UNLOCK_FUNCTION() { lock_.unlock(); }
  // Lets go until somebody notifies, or for no reason.
  void wait(std::condition_variable& wake) { wake.wait(lock_); }
  // Likewise, but no longer than `limit`.
  void wait_for(std::condition_variable& wake, Duration limit) { wake.wait_for(lock_, limit); }
  // Until the condition holds, but no longer than `limit`: false if it does not hold then.
  template <class Condition>
  bool wait_for(std::condition_variable& wake, Duration limit, Condition condition) {
    return wake.wait_for(lock_, limit, std::move(condition));
  }

 private:
  std::unique_lock<std::mutex> lock_;
};

}  // namespace keelson::base
