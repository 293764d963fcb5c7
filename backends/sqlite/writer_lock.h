// Lets one session of a process write to a file at a time. SQLite's own lock would make the others
// poll, and a plain mutex would let a series of transactions starve them.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "api/base/mutex.h"
#include "backends/sql/log/repeated.h"

namespace keelson::sqlite {

// Thread-safe. Threads get it in the order in which they have asked.
class WriterLock {
 public:
  // From now on, logs the purpose of a holder that keeps the lock for a second or longer.
  // Both outlive it. REQUIRES: no other thread uses it yet.
  void report_stalls(const base::Clock& clock, base::Logger& logger);

  void lock(std::string_view purpose = "");
  void unlock();
  // For the holder. Zero without report_stalls().
  base::Duration held_for();

 private:
  void report_if_stalled() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const base::Clock* clock_ = nullptr;
  base::Logger* logger_ = nullptr;
  base::Mutex mutex_;
  std::condition_variable released_;
  uint64_t next_ticket_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t serving_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string purpose_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime since_ ABSL_GUARDED_BY(mutex_);
  sql::Repeated stalls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::sqlite
