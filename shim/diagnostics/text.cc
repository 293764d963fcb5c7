#include "shim/diagnostics/text.h"

#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "api/base/seconds.h"

namespace keelson::diagnostics {

std::string counted(int64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string format_duration(base::Duration duration) {
  constexpr double kMinute = 60, kHour = 60 * kMinute, kDay = 24 * kHour;
  const double seconds = base::seconds(duration);
  if (seconds < 0.01) return absl::StrFormat("%.2g ms", seconds * 1000);
  if (seconds < 2) return absl::StrFormat("%.0f ms", seconds * 1000);
  if (seconds < 2 * kMinute) return absl::StrFormat("%.0f s", seconds);
  if (seconds < 2 * kHour) return absl::StrFormat("%.0f min", seconds / kMinute);
  if (seconds < 2 * kDay) return absl::StrFormat("%.0f h", seconds / kHour);
  return absl::StrFormat("%.0f days", seconds / kDay);
}

std::string format_time(int64_t unix_seconds) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(unix_seconds),
                          absl::UTCTimeZone());
}

}  // namespace keelson::diagnostics
