#include "backends/sql/log/reconnect_timer.h"

#include <algorithm>

namespace keelson::sql {

namespace {
constexpr base::Duration kMaxReconnectDelay = std::chrono::minutes(5);
}  // namespace

bool ReconnectTimer::should_break(base::MonotonicTime now, base::MonotonicTime last_response) {
  if (!next_break_) {
    delay_ = first_delay_;
    next_break_ = now + delay_;
    return false;
  }
  const bool responds = now - last_response < first_delay_;
  if (responds || now < *next_break_) return false;
  delay_ = std::min(2 * delay_, kMaxReconnectDelay);
  next_break_ = now + delay_;
  return true;
}

}  // namespace keelson::sql
