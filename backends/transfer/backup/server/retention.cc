#include "backends/transfer/backup/server/retention.h"

#include <algorithm>

namespace keelson::backup {

absl::Duration BackupAge::of(absl::Time time) const {
  absl::Duration out = now - time;
  for (const TimeGap& gap : gaps)
    out -= std::max(std::min(gap.to, now) - std::max(gap.from, time), absl::ZeroDuration());
  return std::max(out, absl::ZeroDuration());
}

RetentionPlan plan_retention(const std::vector<FullEntry>& fulls,
                             const std::optional<FullName>& verified, const RetentionRules& rules) {
  const Retention& limits = rules.limits;
  RetentionPlan out;
  uint64_t kept = 1;
  FullName oldest = verified.value_or(FullName());
  for (auto full = fulls.rbegin(); full != fulls.rend(); ++full) {
    if (!full->has_manifest) {
      if (rules.age.of(full->name.time) >= rules.unverified_age) out.expired.push_back(*full);
      continue;
    }
    if (!verified || !(full->name < *verified)) continue;
    // The first backup beyond the age limit stays: the oldest restore points start from it.
    const bool too_old =
        limits.age != absl::ZeroDuration() && rules.age.of(oldest.time) >= limits.age;
    if (too_old || (limits.count != 0 && kept >= limits.count)) {
      out.expired.push_back(*full);
    } else if (full->has_snapshot) {
      ++kept;
      oldest = full->name;
    }
  }
  out.oldest_revision = oldest.revision;
  std::ranges::reverse(out.expired);
  return out;
}

}  // namespace keelson::backup
