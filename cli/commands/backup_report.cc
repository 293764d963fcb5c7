#include "cli/commands/backup_report.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "api/base/bytes.h"
#include "api/base/utf8.h"
#include "cli/commands/columns.h"
#include "cli/commands/json_text.h"

namespace keelson::cli {

namespace {

using backup::time_text;
using nlohmann::ordered_json;

std::string keys_cell(const backup::NeededKeys& keys) {
  return keys.empty() ? "none" : base::printable(backup::describe(keys));
}

std::string parent_of(const backup::Timeline& timeline) {
  return timeline.head.ok() && timeline.head->parent ? timeline.head->parent->timeline : "";
}

std::string timeline_table(const ListedTimeline& listed) {
  constexpr size_t kNoColumn = SIZE_MAX;
  const backup::Timeline& timeline = listed.timeline;
  std::string out = "Timeline " + timeline.name;
  if (timeline.head.ok()) out += ", last written by " + base::printable(timeline.head->writer_name);
  if (!parent_of(timeline).empty()) out += "\nParent: " + base::printable(parent_of(timeline));
  if (!timeline.failure.ok()) return out + "\n\nIt cannot be read.\n";
  if (listed.inventory.ranges.empty()) return out + "\n\nIt has no verified full backup.\n";
  std::vector<std::vector<std::string>> ranges = {{"RESTORABLE REVISIONS", "FROM", "TO", "KEYS"}};
  for (const auto& [range, keys] : listed.inventory.ranges) {
    ranges.push_back({absl::StrFormat("%d to %d", range.first, range.last),
                      time_text(range.first_time), time_text(range.last_time), keys_cell(keys)});
  }
  std::vector<std::vector<std::string>> fulls = {{"FULL BACKUP", "REVISION", "BYTES", "KEYS"}};
  for (const auto& [entry, keys] : listed.inventory.fulls) {
    fulls.push_back({entry.name.snapshot_path(timeline.name).substr(timeline.name.size() + 1),
                     std::to_string(entry.name.revision), std::to_string(entry.size),
                     keys_cell(keys)});
  }
  return out + "\n\n" + format_columns(ranges, kNoColumn) + "\n" + format_columns(fulls, 2);
}

ordered_json timeline_json(const ListedTimeline& listed) {
  const backup::Timeline& timeline = listed.timeline;
  ordered_json ranges = ordered_json::array(), fulls = ordered_json::array();
  for (const auto& [range, keys] : listed.inventory.ranges) {
    ranges.push_back({{"first_revision", range.first},
                      {"last_revision", range.last},
                      {"first_time", time_text(range.first_time)},
                      {"last_time", time_text(range.last_time)},
                      {"keys", keys}});
  }
  for (const auto& [entry, keys] : listed.inventory.fulls) {
    fulls.push_back({{"path", entry.name.snapshot_path(timeline.name)},
                     {"revision", entry.name.revision},
                     {"time", time_text(entry.name.time)},
                     {"bytes", entry.size},
                     {"keys", keys}});
  }
  return {{"name", timeline.name},
          {"cluster", cluster_text(timeline.name)},
          {"parent", parent_of(timeline)},
          {"writer", timeline.head.ok() ? timeline.head->writer_name : ""},
          {"restorable", ranges},
          {"full", fulls},
          {"problems", listed.inventory.problems}};
}

}  // namespace

std::string cluster_text(const std::string& timeline) {
  return base::hex_id(backup::cluster_of_timeline(timeline).value_or(ClusterId()).value());
}

std::string backup_list_table(const std::vector<ListedTimeline>& timelines) {
  std::string out;
  for (const ListedTimeline& listed : timelines)
    out += (out.empty() ? "" : "\n") + timeline_table(listed);
  return out;
}

std::string backup_list_json(const std::vector<ListedTimeline>& timelines) {
  ordered_json all = ordered_json::array();
  for (const ListedTimeline& listed : timelines) all.push_back(timeline_json(listed));
  return json_line({{"timelines", all}});
}

std::string format_backup(const model::FullBackup& backup, const std::string& url, bool json) {
  if (!json) {
    return absl::StrFormat("Saved and verified revision %d (%d bytes) as %s in %s\n",
                           backup.revision, backup.bytes, base::printable(backup.path),
                           base::printable(url));
  }
  return json_line({{"url", url},
                    {"path", backup.path},
                    {"revision", backup.revision},
                    {"time", time_text(absl::FromUnixMillis(backup.time_ms))},
                    {"bytes", backup.bytes}});
}

std::string format_verification(const backup::Verification& result, bool json) {
  if (json) {
    return json_line({{"full", result.fulls},
                      {"changes", result.segments},
                      {"not_decrypted", result.not_decrypted},
                      {"notes", result.notes},
                      {"problems", result.problems}});
  }
  std::string out;
  for (const std::string& note : result.notes) out += "note: " + base::escape_controls(note) + "\n";
  for (const std::string& problem : result.problems)
    out += "error: " + base::escape_controls(problem) + "\n";
  if (result.not_decrypted > 0)
    out += "note: encrypted values were not decrypted; pass --encryption-config to test the keys\n";
  return out +
         absl::StrFormat("Intact full backups: %d. Intact files of changes: %d. Errors: %d.\n",
                         result.fulls, result.segments, result.problems.size());
}

}  // namespace keelson::cli
