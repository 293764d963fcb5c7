// Reports stored values that cannot be read to the log, which may repair them. Otherwise the
// CORRUPT alarm is due.
#pragma once

#include <atomic>
#include <chrono>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/log.h"
#include "api/base/status.h"
#include "backends/contract/storage.h"

namespace keelson::store {

// Thread-safe.
class UnreadableValues {
 public:
  UnreadableValues(const base::Clock& clock, base::Logger& logger, backends::Storage& storage)
      : clock_(clock), logger_(logger), storage_(storage) {}

  void report(const backends::ValueStore& values, const absl::Status& error) {
    constexpr base::Duration kLogInterval = std::chrono::seconds(1);  // clients retry
    storage_.report_damage(values);
    pending_ = true;
    const base::MonotonicTime now = clock_.now();
    if (now < next_log_.load()) return;
    next_log_ = now + kLogInterval;
    if (storage_.damage() != backends::Damage::kUnrepairable) {
      KEELSON_LOG(logger_, kError, "failed to read a stored value",
                  {"error", base::error_text(error)});
      return;
    }
    KEELSON_LOG(logger_, kError, "failed to read a stored value; raising the CORRUPT alarm",
                {"error", base::error_text(error)},
                {"advice", "do not restart the only member of a cluster; see recovery.md"});
  }
  // Whether there was a report that the log cannot repair, since the last true.
  bool take() {
    if (!pending_.load(std::memory_order_relaxed)) [[likely]]
      return false;
    const backends::Damage damage = storage_.damage();
    return damage != backends::Damage::kRepairing && pending_.exchange(false) &&
           damage == backends::Damage::kUnrepairable;
  }
  void put_back() { pending_ = true; }

 private:
  const base::Clock& clock_;
  base::Logger& logger_;
  backends::Storage& storage_;
  std::atomic<bool> pending_{false};
  std::atomic<base::MonotonicTime> next_log_{};
};

}  // namespace keelson::store
