#include "backends/transfer/backup/server/missing_writes_monitor.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/shell.h"
#include "api/base/status.h"
#include "backends/transfer/backup/format/catalog.h"

namespace keelson::backup {

namespace {

bool names_timeline(const std::vector<MissingWrites>& all, const std::string& timeline) {
  return std::ranges::count(all, timeline, &MissingWrites::timeline) > 0;
}

}  // namespace

RelatedTimeline relate_timeline(const Context& context, const std::string& name, Head head,
                                bool same_place) {
  const bool same_cluster = cluster_of_timeline(name) == context.cluster.cluster_id();
  const bool renamed = head.writer_member == context.cluster.local_id() &&
                       head.writer_name != context.options.member_name;
  return {name, std::move(head), same_cluster, same_place, renamed};
}

absl::StatusOr<std::vector<MissingWrites>> read_usable_missing_writes(objects::ObjectStore& objects,
                                                                      const std::string& timeline) {
  absl::StatusOr<std::vector<MissingWrites>> out = read_missing_writes(objects, timeline);
  if (is_unusable(out.status())) return std::vector<MissingWrites>();
  return out;
}

absl::Status MissingWritesMonitor::review(const Tip& tip, const std::string& location) {
  KEELSON_CHECK(tip.confirmed, "a copy of a store does not write the timeline of its original");
  if (reviewed_ == tip.timeline || context_.options.place.empty()) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const auto others, other_timelines(tip, location));
  std::vector<MissingWrites> found;
  for (const RelatedTimeline& timeline : choose_predecessors(tip.timeline, tip.head, others)) {
    absl::StatusOr<Predecessor> predecessor = examine(timeline, location);
    if (is_unusable(predecessor.status())) continue;
    KEELSON_RETURN_IF_ERROR(predecessor.status());
    predecessor->store_ran_before = tip.head.heartbeats > 0 || ran_here_before(timeline, others);
    StoreOrigin origin = context_.options.origin();
    origin.noticed_loss = origin.noticed_loss || went_back_;
    const std::vector<MissingWrites> missing =
        find_missing_writes(origin, *predecessor, wall_time(context_.runtime.clock));
    found.insert(found.end(), missing.begin(), missing.end());
  }
  if (!found.empty()) {
    KEELSON_ASSIGN_OR_RETURN(auto all, read_usable_missing_writes(context_.objects, tip.timeline));
    for (const MissingWrites& each : found) {
      if (each.timeline != tip.timeline && !names_timeline(all, each.timeline)) all.push_back(each);
    }
    KEELSON_RETURN_IF_ERROR(write_missing_writes(context_.objects, tip.timeline, all));
    quiet_timeline_.clear();
  }
  reviewed_ = tip.timeline;
  return absl::OkStatus();
}

absl::StatusOr<std::vector<RelatedTimeline>> MissingWritesMonitor::other_timelines(
    const Tip& tip, const std::string& location) {
  objects::ObjectStore& objects = context_.objects;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, list_timelines(objects));
  std::vector<RelatedTimeline> out;
  for (const std::string& name : names) {
    // The earlier ones were reviewed when this timeline was new.
    if (name == tip.timeline || (name < tip.timeline && tip.head.heartbeats > 0)) continue;
    absl::StatusOr<Head> head = read_head(objects, name);
    const absl::StatusOr<bool> same_place =
        head.ok() ? was_written_from(objects, name, location, context_.options.place)
                  : head.status();
    if (is_unusable(same_place.status())) continue;
    KEELSON_RETURN_IF_ERROR(same_place.status());
    out.push_back(relate_timeline(context_, name, *std::move(head), *same_place));
  }
  return out;
}

absl::StatusOr<Predecessor> MissingWritesMonitor::examine(const RelatedTimeline& timeline,
                                                          const std::string& location) {
  objects::ObjectStore& objects = context_.objects;
  Predecessor out{timeline};
  // The head may be a late write, so the files tell how far the timeline reaches.
  KEELSON_ASSIGN_OR_RETURN(const Timeline files, load_timeline(objects, timeline.name));
  if (const std::vector<RestoreRange> ranges = restore_ranges(files); !ranges.empty()) {
    out.last_revision = ranges.back().last;
    out.last_time = ranges.back().last_time;
  }
  KEELSON_ASSIGN_OR_RETURN(out.missing, read_usable_missing_writes(objects, timeline.name));
  std::vector<Head> lacked;
  for (const MissingWrites& each : out.missing) {
    absl::StatusOr<Head> head = read_head(objects, each.timeline);
    if (is_unusable(head.status())) continue;
    KEELSON_RETURN_IF_ERROR(head.status());
    if (!is_served_elsewhere(each, *head)) lacked.push_back(*std::move(head));
  }
  const Position position = history_.synchronize();
  if (!position.current)
    return absl::UnavailableError("this member cannot confirm that it has the latest data");
  out.has_what_it_lacked = std::ranges::any_of(lacked, [&](const Head& head) {
    return head.revision > 1 && history_.match_changes(head, position) == Match::kSame;
  });
  KEELSON_ASSIGN_OR_RETURN(out.coverage,
                           history_.coverage_of(timeline.head, out.last_revision, position));
  if (out.coverage == Coverage::kLostBeforeBump && context_.options.shared) {
    // A dump may have been loaded under this process, which keeps its first location.
    const std::string current = context_.options.location().value_or(location);
    KEELSON_ASSIGN_OR_RETURN(const bool same_tables, has_writer(objects, timeline.name, current));
    out.tables_replaced = !same_tables;
  }
  return out;
}

absl::Status MissingWritesMonitor::refresh(const Tip& tip) {
  // Before the first heartbeat, the review has not ended.
  if (tip.head.heartbeats == 0 || !tip.confirmed || context_.options.place.empty())
    return absl::OkStatus();
  if (tip.timeline == quiet_timeline_ && tip.head.writer_id == quiet_writer_)
    return absl::OkStatus();
  absl::StatusOr<std::vector<MissingWrites>> all =
      read_missing_writes(context_.objects, tip.timeline);
  KEELSON_RETURN_IF_ERROR(all.status());
  std::vector<MissingWrites> open;
  for (const MissingWrites& each : *all) {
    const absl::StatusOr<Head> head = read_head(context_.objects, each.timeline);
    if (absl::IsNotFound(head.status())) continue;  // the timeline has been removed
    if (!head.ok() && !is_unusable(head.status())) return head.status();
    if (!head.ok() || !is_served_elsewhere(each, *head)) open.push_back(each);
  }
  quiet_timeline_ = open.empty() ? tip.timeline : "";
  quiet_writer_ = tip.head.writer_id;
  const absl::Time now = wall_time(context_.runtime.clock);
  std::erase_if(open, [&](const MissingWrites& each) { return now < each.warn_from; });
  log_changes(open);
  warnings_ = std::move(open);
  return absl::OkStatus();
}

void MissingWritesMonitor::log_changes(const std::vector<MissingWrites>& warnings) const {
  base::Logger& logger = context_.runtime.logger;
  for (const MissingWrites& each : warnings) {
    if (names_timeline(warnings_, each.timeline)) continue;
    KEELSON_LOG(logger, kWarn,
                "this store lacks writes that its backup has; its database lost them, or it was "
                "started on older data while the backup was unreachable. Restore them into a new "
                "store, or dismiss this warning",
                {"timeline", each.timeline}, {"archived-revision", each.revision},
                {"archived-time", time_text(each.time)},
                {"restore-command", context_.options.restore_command(each.timeline)},
                {"dismiss-command", dismiss_command(context_.options.url, each.timeline)});
  }
  for (const MissingWrites& each : warnings_) {
    if (names_timeline(warnings, each.timeline)) continue;
    KEELSON_LOG(logger, kInfo, "the warning about missing writes has ended",
                {"timeline", each.timeline});
  }
}

std::string dismiss_command(const std::string& url, const std::string& timeline) {
  return "keelson backup dismiss" + base::shell_flag("backup-url", url) +
         base::shell_flag("timeline", timeline);
}

}  // namespace keelson::backup
