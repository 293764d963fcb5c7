// Decides when the watchdog breaks all connections to a silent database. Reads no clock.
#pragma once

#include <optional>

#include "api/base/clock.h"

namespace keelson::sql {

// One thread at a time.
class ReconnectTimer {
 public:
  // `first_delay` is SqlOptions::reconnect_after.
  explicit ReconnectTimer(base::Duration first_delay) : first_delay_(first_delay) {}

  // The instance can use the database.
  void reset() { next_break_.reset(); }
  // Call it often while the instance cannot. Returns whether to break the connections now: after
  // the first delay, and then after twice the previous one. It returns false while the log thread
  // gets responses, as it does from a distant server that it is still verifying.
  bool should_break(base::MonotonicTime now, base::MonotonicTime last_response);

 private:
  const base::Duration first_delay_;
  base::Duration delay_{0};
  std::optional<base::MonotonicTime> next_break_;
};

}  // namespace keelson::sql
