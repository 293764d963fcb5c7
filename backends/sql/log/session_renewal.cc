#include "backends/sql/log/session_renewal.h"

#include <utility>

namespace keelson::sql {

std::unique_ptr<Session> SessionRenewal::renew_if_due() {
  constexpr base::Duration kAttemptInterval = std::chrono::seconds(5);
  const base::MonotonicTime now = env_.clock.now();
  if (now < next_attempt_ || env_.database.exclusive()) return nullptr;
  next_attempt_ = now + kAttemptInterval;
  absl::StatusOr<std::unique_ptr<Session>> fresh = env_.database.connect({});
  return fresh.ok() ? *std::move(fresh) : nullptr;
}

}  // namespace keelson::sql
