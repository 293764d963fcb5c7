#include "shim/config/ranges.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/base/duration_text.h"

namespace keelson::config {

namespace {

struct IntegerRange {
  std::string_view flag;
  int64_t min, max;
};

constexpr IntegerRange kIntegerRanges[] = {
    {"auth-token-ttl", 1, INT32_MAX},  // so that deadlines in nanoseconds cannot overflow
    {"distributed-tracing-sampling-rate", 0, 1'000'000},
    {"compaction-batch-limit", 0, INT64_MAX},
    {"compact-interval-jitter", 0, 100},
    {"compact-min-retain", 0, INT64_MAX},
};

struct DurationRange {
  std::string_view flag;
  base::Duration min, max;
};

constexpr DurationRange kDurationRanges[] = {
    {"raft-read-timeout", std::chrono::seconds(5), std::chrono::hours(24)},
    {"raft-write-timeout", std::chrono::seconds(5), std::chrono::hours(24)},
    {"compaction-sleep-interval", {}, std::chrono::hours(24)},
    {"datastore-poll-interval", std::chrono::milliseconds(1), std::chrono::seconds(1)},
};

void replace_value(std::string_view flag, const std::string& value, Values& values,
                   std::vector<Note>& notes) {
  notes.push_back({base::LogLevel::kWarn,
                   "flag value is out of range; using " + value,
                   {{"flag", std::string(flag)}, {"value", values.text(flag)}}});
  values.set(find_flag(flag), value);
}

}  // namespace

void adjust_to_ranges(Values& values, std::vector<Note>& notes) {
  if (values.number("snapshot-count") == 0) values.clear("snapshot-count");
  if (values.number("auth-token-ttl") == 0) values.clear("auth-token-ttl");
  if (values.duration("warning-unary-request-duration").count() == 0) {
    values.clear("warning-unary-request-duration");
  }
  if (const uint64_t cost = values.number("bcrypt-cost"); cost < 4 || cost > 31) {
    notes.push_back({base::LogLevel::kWarn,
                     "use default bcrypt cost instead of the invalid given cost",
                     {{"given-cost", values.text("bcrypt-cost")}}});
    values.clear("bcrypt-cost");
  }
  for (const auto& [flag, min, max] : kIntegerRanges) {
    int64_t given = 0;
    if (parse_signed(values.text(flag), given) == ParseStatus::kRange) given = INT64_MAX;
    const int64_t used = std::clamp(given, min, max);
    if (used != given) replace_value(flag, std::to_string(used), values, notes);
  }
  for (const auto& [flag, min, max] : kDurationRanges) {
    const base::Duration given = values.duration(flag), used = std::clamp(given, min, max);
    if (used != given) replace_value(flag, base::duration_text(used), values, notes);
  }
}

}  // namespace keelson::config
