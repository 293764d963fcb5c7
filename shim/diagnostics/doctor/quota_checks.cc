// Whether the prefix quotas are in force, and which of them are reached.
#include "absl/strings/str_cat.h"
#include "api/base/size_text.h"
#include "shim/diagnostics/doctor/checks.h"
#include "shim/diagnostics/text.h"

namespace keelson::diagnostics {

namespace {

std::string describe_quota(const model::QuotaUsage& usage) {
  const model::QuotaLimits& limits = usage.limits;
  std::string out = absl::StrCat(usage.prefix, " holds ", base::format_bytes(usage.bytes));
  if (limits.bytes) absl::StrAppend(&out, " (limit ", base::format_bytes(*limits.bytes), ")");
  absl::StrAppend(&out, " in ", counted(usage.keys, "key"));
  if (limits.keys) absl::StrAppend(&out, " (limit ", *limits.keys, ")");
  if (!usage.rejecting) return out + ".";
  return absl::StrCat(out, ", and rejected writes in the last minute. In all, ",
                      usage.rejected_bytes, " exceeded its bytes, ", usage.rejected_keys,
                      " its keys and ", usage.rejected_rate, " its write rate.");
}

}  // namespace

void check_prefix_quotas(const Facts& facts, std::vector<Finding>& out) {
  constexpr double kNearlyFull = 0.8;
  const model::QuotaStatus& quotas = facts.quotas;
  if (quotas.file.empty()) return;
  Check check(out, "prefix-quotas");
  if (!quotas.error.empty()) {
    check.add(Severity::kCritical, quotas.file + " was rejected: " + quotas.error + ".",
              "Correct the file. The previous limits apply, but this member would not restart.");
  }
  for (const model::QuotaUsage& usage : quotas.usage) {
    if (!usage.rejecting && usage.fullness() < kNearlyFull) continue;
    check.add(Severity::kWarning, describe_quota(usage),
              "Find the writer with `keelson inspect`. Stop it and delete keys, or raise the "
              "limit in " +
                  quotas.file + " on every member.");
  }
  if (!check.has_findings())
    check.ok(absl::StrCat("No prefix is near its quota; ", quotas.prefixes, " have one."));
  if (quotas.unused_rules.empty()) return;
  check.add(Severity::kInfo,
            absl::StrCat("No key matches ", counted(std::ssize(quotas.unused_rules), "rule"),
                         ", such as ", quotas.unused_rules[0], "."),
            "If such keys should exist, compare the rule with the output of `keelson inspect`.");
}

}  // namespace keelson::diagnostics
