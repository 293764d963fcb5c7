// Logs that stored values cannot be read, and remembers it until the alarm is raised.
#pragma once

#include <atomic>
#include <chrono>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/log.h"
#include "api/base/status.h"

namespace keelson::store {

// Thread-safe.
class UnreadableValues {
 public:
  UnreadableValues(const base::Clock& clock, base::Logger& logger)
      : clock_(clock), logger_(logger) {}

  void report(const absl::Status& error) {
    constexpr base::Duration kLogInterval = std::chrono::seconds(1);  // clients retry
    pending_ = true;
    const base::MonotonicTime now = clock_.now();
    if (now < next_log_.load()) return;
    next_log_ = now + kLogInterval;
    KEELSON_LOG(logger_, kError, "failed to read a stored value; raising the CORRUPT alarm",
                {"error", base::error_text(error)},
                {"advice", "do not restart the only member of a cluster; see disk_failures.md"});
  }
  // Whether there was a report since the last call.
  bool take() { return pending_.load(std::memory_order_relaxed) && pending_.exchange(false); }
  void put_back() { pending_ = true; }

 private:
  const base::Clock& clock_;
  base::Logger& logger_;
  std::atomic<bool> pending_{false};
  std::atomic<base::MonotonicTime> next_log_{};
};

}  // namespace keelson::store
