#include "backends/transfer/history/backup_changes.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/transfer/history/file_changes.h"

namespace keelson::history {

absl::StatusOr<std::vector<Span>> BackupChanges::list_spans(std::vector<std::string>& notes) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<backup::Timeline> timelines,
                           backup::load_timelines(reader_.objects(), options_.timeline));
  KEELSON_ASSIGN_OR_RETURN(const backup::Timeline* chosen, choose_timeline(timelines));
  timeline_ = *chosen;
  if (timeline_.head.ok() && timeline_.head->parent) {
    notes.push_back("earlier changes are in another timeline: pass --timeline=" +
                    timeline_.head->parent->timeline);
  }
  std::vector<Span> out;
  for (const backup::FullEntry& full : timeline_.fulls) {
    if (!full.complete()) continue;
    const backup::RestoreRange range = backup::range_from(timeline_, full.name);
    if (!out.empty() && out.back().last >= range.first) {
      out.back().last = range.first;
      out.back().last_time = range.first_time;
    }
    out.push_back({range.first, range.last, range.first_time, range.last_time});
  }
  if (out.empty()) return absl::NotFoundError(timeline_.name + " has no complete full backup");
  return out;
}

absl::Status BackupChanges::read_base(const Span& span, const KeyFilter& filter,
                                      ChangeVisitor visit) {
  if (!options_.with_base) return absl::OkStatus();
  const backup::FullName full = full_of(span);
  const std::string path = full.snapshot_path(timeline_.name);
  KEELSON_ASSIGN_OR_RETURN(
      const backup::Manifest manifest,
      backup::read_manifest(reader_.objects(), full.manifest_path(timeline_.name)));
  KEELSON_ASSIGN_OR_RETURN(const auto file, reader_.fetch_full(timeline_.name, full, manifest));
  KEELSON_ASSIGN_OR_RETURN(crypt::Keyring keyring, backup::keyring_of(*file, path));
  FileChanges changes{*file, {reader_.unwrap(), std::move(keyring), path}};
  return base::with_context(
      path, visit_changes(std::move(changes), {0, span.first}, filter, visit).status());
}

absl::Status BackupChanges::read_changes(const Span& span, const KeyFilter& filter,
                                         ChangeVisitor visit) {
  const backup::RestoreRange range = backup::range_from(timeline_, full_of(span));
  std::vector<backup::SegmentName> names;
  for (size_t i = range.begin; i < range.end; ++i) {
    const backup::SegmentName& name = timeline_.chain[i];
    const bool is_too_early = name.time < options_.since;
    if (!name.holds_auth() && !is_too_early && name.first <= span.last) names.push_back(name);
  }
  bool wants_more = true;
  const auto read = [&](const backup::SegmentName&, absl::StatusOr<backup::Segment>& segment) {
    KEELSON_RETURN_IF_ERROR(segment.status());
    KEELSON_ASSIGN_OR_RETURN(wants_more, read_segment(*segment, span, filter, visit));
    return wants_more ? absl::OkStatus() : absl::CancelledError();
  };
  const absl::Status status = reader_.for_each_segment(timeline_.name, names, read);
  return wants_more ? status : absl::OkStatus();
}

// A point that is not archived yet belongs to the newest timeline.
absl::StatusOr<const backup::Timeline*> BackupChanges::choose_timeline(
    std::span<const backup::Timeline> timelines) const {
  const auto chosen = backup::choose_timeline(timelines, options_.timeline_of);
  return absl::IsOutOfRange(chosen.status()) ? backup::choose_timeline(timelines, {}) : chosen;
}

backup::FullName BackupChanges::full_of(const Span& span) const {
  KEELSON_CHECK(span.first_time.has_value(), "the span is from list_spans()");
  return {span.first, *span.first_time};
}

absl::StatusOr<bool> BackupChanges::read_segment(backup::Segment& segment, const Span& span,
                                                 const KeyFilter& filter, ChangeVisitor visit) {
  const backup::SegmentHeader& header = segment.header();
  KEELSON_ASSIGN_OR_RETURN(crypt::Keyring keyring, backup::keyring_of(segment));
  FileChanges changes{segment, {reader_.unwrap(), std::move(keyring), header.path}, header.stamps};
  const absl::StatusOr<bool> wants_more = visit_changes(std::move(changes), span, filter, visit);
  return wants_more.ok() ? wants_more : base::with_context(header.path, wants_more.status());
}

}  // namespace keelson::history
