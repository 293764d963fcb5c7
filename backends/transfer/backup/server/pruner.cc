#include "backends/transfer/backup/server/pruner.h"

#include <algorithm>

#include "api/base/status.h"
#include "backends/transfer/backup/format/snapshot_download.h"

namespace keelson::backup {

absl::Status Pruner::prune_fulls(const RetentionRules& rules, std::optional<FullName> verified) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<FullEntry> fulls, list_fulls(objects_, timeline_));
  if (!verified) {
    KEELSON_ASSIGN_OR_RETURN(verified, find_verified(fulls, rules));
  }
  plan_ = plan_retention(fulls, verified, rules);
  upload_age_ = rules.unverified_age;
  return remove_fulls(plan_.expired);
}

absl::StatusOr<std::optional<FullName>> Pruner::find_verified(const std::vector<FullEntry>& fulls,
                                                              const RetentionRules& rules) {
  for (auto full = fulls.rbegin(); full != fulls.rend(); ++full) {
    if (!full->complete()) continue;
    const RetentionPlan plan = plan_retention(fulls, full->name, rules);
    if (std::ranges::none_of(plan.expired, &FullEntry::has_manifest)) return full->name;
    const absl::Status status = check_snapshot(objects_, timeline_, *full, digests_).status();
    if (status.ok()) return full->name;
    if (!is_unreadable(status)) return status;
  }
  return std::nullopt;
}

absl::Status Pruner::prune_segments() {
  KEELSON_ASSIGN_OR_RETURN(std::vector<SegmentName> segments, list_segments(objects_, timeline_));
  std::erase_if(segments, [&](const SegmentName& each) { return !plan_.expires(each); });
  // Users and roles are dated early, so the last of them may be newer than the oldest backup.
  const auto auth = std::ranges::max_element(segments, {}, [](const SegmentName& each) {
    return std::pair(each.holds_auth(), each.time);
  });
  if (auth != segments.end() && auth->holds_auth()) segments.erase(auth);
  absl::Status status = abort_uploads(upload_age_);
  status.Update(remove_segments(segments));
  return status;
}

// The head goes last, so that what an interruption leaves can still be recognized.
absl::Status Pruner::remove_timeline() {
  KEELSON_ASSIGN_OR_RETURN(const auto fulls, list_fulls(objects_, timeline_));
  KEELSON_ASSIGN_OR_RETURN(const auto segments, list_segments(objects_, timeline_));
  KEELSON_ASSIGN_OR_RETURN(const auto writers, list_writer_files(objects_, timeline_));
  KEELSON_RETURN_IF_ERROR(remove_fulls(fulls));
  KEELSON_RETURN_IF_ERROR(remove_segments(segments));
  KEELSON_RETURN_IF_ERROR(abort_uploads(absl::ZeroDuration()));
  for (const std::string& path : writers) KEELSON_RETURN_IF_ERROR(remove(path));
  KEELSON_RETURN_IF_ERROR(remove(missing_writes_path(timeline_)));
  return remove(head_path(timeline_));
}

absl::Status Pruner::remove(const std::string& path) {
  return options_.dry_run ? absl::OkStatus() : objects_.remove(path);
}

absl::Status Pruner::remove_fulls(const std::vector<FullEntry>& fulls) {
  absl::Status out;
  for (const FullEntry& full : fulls) {
    // The manifest goes first, so that an interruption leaves nothing that looks damaged.
    absl::Status status = remove(full.name.manifest_path(timeline_));
    if (status.ok()) status = remove(full.name.snapshot_path(timeline_));
    if (status.ok()) options_.on_full(full.name.snapshot_path(timeline_));
    out.Update(status);
    if (!status.ok() && !is_unreadable(status)) break;
  }
  return out;
}

absl::Status Pruner::remove_segments(const std::vector<SegmentName>& segments) {
  absl::Status out;
  for (const SegmentName& segment : segments) {
    if (!options_.proceed()) break;
    const absl::Status status = remove(segment.path(timeline_));
    if (status.ok()) ++deleted_segments_;
    out.Update(status);
    if (!status.ok() && !is_unreadable(status)) break;
  }
  return out;
}

absl::Status Pruner::abort_uploads(absl::Duration age) {
  if (options_.dry_run) return absl::OkStatus();
  return objects_.abort_stale_uploads(timeline_, absl::ToChronoNanoseconds(age));
}

}  // namespace keelson::backup
