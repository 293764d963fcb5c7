// Adds a slow statement log and a maximum connection lifetime to any Database.
#pragma once

#include <memory>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "backends/sql/driver/database.h"

namespace keelson::sql {

struct TimingOptions {
  // Calls that take this long are logged, without their parameters. 0 or less: none is.
  base::Duration slow_threshold{0};
  base::Duration warning_threshold{0};  // slow calls that also reach this are logged as warnings
  // For Session::renew_if_expired(). 0 or less, or an exclusive database: no limit.
  base::Duration max_lifetime{0};
};

// Returns `database` itself if both features are off. The result is thread-safe and must outlive
// the use of its sessions; `clock` and `logger` must outlive it.
std::unique_ptr<Database> with_timing(std::unique_ptr<Database> database, TimingOptions options,
                                      const base::Clock& clock, base::Logger& logger);

}  // namespace keelson::sql
