#include "shim/config/bare_numbers.h"

#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::config {

namespace {

constexpr int64_t kNanosPerMillisecond = 1'000'000;

// In the unit of a bare number. Other durations must be at least a millisecond.
constexpr std::pair<std::string_view, int64_t> kSmallestBareNumbers[] = {
    {"backup-retention-age", 1000 * kNanosPerMillisecond},
    {"compact-hash-check-time", 100 * kNanosPerMillisecond},
    {"corrupt-check-time", 100 * kNanosPerMillisecond},
    {"grpc-keepalive-interval", 100 * kNanosPerMillisecond},
    {"election-timeout", 20},
    {"max-request-bytes", 1 << 10},
    {"quota-backend-bytes", 32 << 10},
    {"value-cache-bytes", 32 << 10},
    {"memory-limit-bytes", 256 << 10},
    {"memory-start-limit-bytes", 256 << 10},
};

}  // namespace

absl::Status check_bare_number(const FlagSpec& spec, int64_t number) {
  if (number <= 0 || spec.handling == Handling::kWarned) return absl::OkStatus();
  if (spec.name == "value-cache-bytes" && number == 1) return absl::OkStatus();  // no cache
  int64_t smallest = spec.type == FlagType::kDuration ? kNanosPerMillisecond : 0;
  for (const auto& [flag, limit] : kSmallestBareNumbers) {
    if (spec.name.ends_with(flag)) smallest = limit;  // also with "experimental-"
  }
  if (number >= smallest) return absl::OkStatus();
  const auto [unit, examples] =
      spec.type == FlagType::kDuration       ? std::pair("nanoseconds", "500ms, 30s, 168h or 7d")
      : spec.type == FlagType::kMilliseconds ? std::pair("milliseconds", "500ms or 5s")
                                             : std::pair("bytes", "512MiB or 8GB");
  return absl::OutOfRangeError(absl::StrCat("a number without a unit means ", unit,
                                            ", so this is too small; add a unit, such as ",
                                            examples));
}

}  // namespace keelson::config
