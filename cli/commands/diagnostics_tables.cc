#include "cli/commands/diagnostics_tables.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/base/size_text.h"
#include "api/base/utf8.h"
#include "cli/commands/columns.h"
#include "shim/diagnostics/text.h"

namespace keelson::cli {

namespace {

using base::format_bytes;
using diagnostics::counted;
using diagnostics::Usage;
using FigureRows = std::vector<std::vector<std::string>>;

// Figures are aligned to the right. The name comes last, because it can have any length.
std::string figure_table(const std::string& title, FigureRows rows) {
  if (rows.size() == 1) return "";
  for (size_t column = 0; column + 1 < rows[0].size(); ++column) {
    size_t width = 0;
    for (const auto& row : rows) width = std::max(width, row[column].size());
    for (auto& row : rows) row[column].insert(0, width - row[column].size(), ' ');
  }
  return "\n" + title + "\n" + format_columns(rows, 0);
}

FigureRows usage_header(const char* name) {
  return {{"TOTAL", "LIVE", "HISTORY", "KEYS", "WRITES", name}};
}

std::vector<std::string> usage_row(const Usage& usage, const std::string& name) {
  return {format_bytes(usage.total_bytes()), format_bytes(usage.bytes),
          format_bytes(usage.history_bytes), std::to_string(usage.keys),
          std::to_string(usage.writes),      name};
}

template <class Group>
std::string group_table(const std::string& title, const char* heading,
                        const std::vector<Group>& groups) {
  FigureRows rows = usage_header(heading);
  for (const Group& group : groups) {
    rows.push_back(usage_row(group.usage, group.remainder      ? "(other)"
                                          : group.name.empty() ? "(none)"
                                                               : group.name));
  }
  return figure_table(title, std::move(rows));
}

std::string pair_table(const diagnostics::SpaceReport& report, size_t top) {
  std::vector<diagnostics::NamespaceUsage> pairs;
  for (const diagnostics::ResourceUsage& resource : report.resources) {
    for (const diagnostics::NamespaceUsage& each : resource.namespaces) {
      if (each.remainder || each.name.empty()) continue;
      pairs.push_back({resource.name + " in " + each.name, each.usage});
    }
  }
  std::ranges::stable_sort(pairs, std::greater(),
                           [](const auto& each) { return each.usage.total_bytes(); });
  pairs.resize(std::min(pairs.size(), top));
  return group_table("Largest resources within a namespace", "RESOURCE IN NAMESPACE", pairs);
}

std::string key_table(const std::string& title, const std::vector<diagnostics::KeyUsage>& keys) {
  FigureRows rows = {{"TOTAL", "LIVE", "HISTORY", "VERSION", "WRITES", "KEY"}};
  for (const diagnostics::KeyUsage& key : keys) {
    std::string name = base::printable(key.key);
    if (key.key_size > std::ssize(key.key))
      absl::StrAppend(&name, "... (", key.key_size, " bytes)");
    rows.push_back(usage_row(key.usage, name));
    rows.back()[3] = key.usage.keys == 0 ? "deleted" : std::to_string(key.version);
  }
  return figure_table(title, std::move(rows));
}

std::string quota_table(const std::vector<model::QuotaUsage>& quotas) {
  FigureRows rows = {
      {"LIVE", "MAX LIVE", "KEYS", "MAX KEYS", "MAX WRITES/S", "REJECTED", "PREFIX"}};
  for (const model::QuotaUsage& usage : quotas) {
    const auto& [bytes, keys, put_rate, byte_rate] = usage.limits;
    std::string rates = put_rate ? absl::StrCat(*put_rate) : "";
    if (byte_rate)
      absl::StrAppend(&rates, put_rate ? ", " : "", format_bytes(static_cast<int64_t>(*byte_rate)));
    rows.push_back({format_bytes(usage.bytes), bytes ? format_bytes(*bytes) : "-",
                    std::to_string(usage.keys), keys ? std::to_string(*keys) : "-",
                    rates.empty() ? "-" : rates, std::to_string(usage.rejected()), usage.prefix});
  }
  return figure_table("Quotas", std::move(rows));
}

}  // namespace

std::string space_tables(const diagnostics::SpaceReport& report, size_t top) {
  const Usage& total = report.total;
  const bool compacted = report.compacted > 0;
  const std::string since = compacted ? "since the last compaction" : "since the store was created";
  const FigureRows summary = {
      {"Revision:", absl::StrCat(report.revision,
                                 compacted ? ", compacted at " + std::to_string(report.compacted)
                                           : ", never compacted")},
      {"Live:", absl::StrCat(format_bytes(total.bytes), " in ", counted(total.keys, "key"))},
      {"History:", absl::StrCat(format_bytes(total.history_bytes), " in ",
                                counted(total.history_versions, "version"),
                                ", which a compaction would remove")},
      {"Writes:", absl::StrCat(total.writes, " puts and deletes ", since)},
  };
  return format_columns(summary, SIZE_MAX) + quota_table(report.quotas) +
         group_table("By resource", "RESOURCE", report.resources) +
         group_table("By namespace", "NAMESPACE", report.namespaces) + pair_table(report, top) +
         key_table("Largest keys, including their history", report.largest_keys) +
         key_table("Most often written keys, " + since, report.most_written_keys);
}

std::string doctor_table(const diagnostics::DoctorReport& report) {
  using diagnostics::Severity;
  std::string out;
  if (!report.member.empty()) {
    out = absl::StrCat("Member ", base::escape_controls(report.member), ", backend ",
                       report.backend, ", Keelson ", report.version, "\n\n");
  }
  FigureRows rows = {{"STATUS", "CHECK", "FINDING"}};
  for (const diagnostics::Finding& finding : report.findings) {
    std::string severity(name_of(finding.severity));
    if (finding.severity >= Severity::kWarning) absl::AsciiStrToUpper(&severity);
    rows.push_back({severity, finding.check, finding.summary});
    if (!finding.advice.empty()) rows.push_back({"", "", "-> " + finding.advice});
  }
  const auto count = [&](Severity severity) {
    return std::ranges::count(report.findings, severity, &diagnostics::Finding::severity);
  };
  return absl::StrCat(out, format_columns(rows, SIZE_MAX),
                      "\nCritical: ", count(Severity::kCritical),
                      ", warnings: ", count(Severity::kWarning), "\n");
}

}  // namespace keelson::cli
