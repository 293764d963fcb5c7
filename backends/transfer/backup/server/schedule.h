// When full backups are due: at an interval, or by a cron expression in UTC. Immutable.
#pragma once

#include <bitset>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"

namespace keelson::backup {

class Schedule {
 public:
  // Accepts a Go duration of at least one second, five cron fields as in a Kubernetes CronJob, or
  // a macro such as @daily. InvalidArgument otherwise, and for a date that never occurs.
  static absl::StatusOr<Schedule> parse(const std::string& text);

  // When the backup that follows one at `previous` is due.
  absl::Time next(absl::Time previous) const;

 private:
  bool matches(absl::CivilDay day) const;

  absl::Duration interval_;  // zero for a cron expression
  std::bitset<64> minutes_, hours_, days_, months_, weekdays_;
  bool either_day_ = false;  // cron's rule when both day fields are restricted
};

}  // namespace keelson::backup
