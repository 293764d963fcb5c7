#include "shim/config/auto_compaction.h"

#include <optional>

#include "api/base/duration_text.h"
#include "shim/config/text.h"

namespace keelson::config {

namespace {

// A decimal number that is not negative, and nothing around it.
std::optional<int64_t> bare_number(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  return text.starts_with('-') ? std::nullopt : base::parse_number<int64_t>(text);
}

constexpr int64_t kMostHours = base::Duration::max() / std::chrono::hours(1);

}  // namespace

std::string parse_auto_compaction(std::string_view mode, std::string_view retention,
                                  AutoCompaction& out) {
  if (mode != "periodic" && mode != "revision")
    return "unknown --auto-compaction-mode " + quoted(mode) + "; expected periodic or revision";
  out = {};
  if (retention.empty()) return "";
  const std::optional<int64_t> number = bare_number(retention);
  const std::optional<base::Duration> duration = base::parse_duration(retention);
  const std::string wrong =
      "invalid --auto-compaction-retention " + quoted(retention) + "; expected " +
      (mode == "revision" ? "a number of revisions"
                          : "a whole number of hours, or a duration such as 30m or 7d");
  if (mode == "revision") {
    if (!number && !duration) return wrong;
    // etcd takes a duration's nanoseconds for the number, which keeps everything.
    out.revisions = number ? *number : duration->count();
    if (out.revisions < 0) return "--auto-compaction-retention must not be negative";
    return "";
  }
  if (number && *number > kMostHours) return wrong;
  if (!number && !duration) return wrong;
  out.period = number ? std::chrono::hours(*number) : *duration;
  if (out.period.count() < 0) return "--auto-compaction-retention must not be negative";
  return "";
}

}  // namespace keelson::config
