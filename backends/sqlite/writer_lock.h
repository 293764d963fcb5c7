// Lets one session of a process write to a file at a time. SQLite's own lock would make the others
// poll, and a plain mutex would let a series of transactions starve them.
#pragma once

#include <mutex>

namespace keelson::sqlite {

// Thread-safe. A thread that unlocks it cannot lock it again before a waiting one has had its turn.
class WriterLock {
 public:
  void lock() {
    const std::scoped_lock first_in_line(next_);
    held_.lock();
  }
  void unlock() { held_.unlock(); }

 private:
  std::mutex next_, held_;
};

}  // namespace keelson::sqlite
