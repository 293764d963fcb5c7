#include "cli/restore/restore_point.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_format.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/transfer/backup/format/segment.h"

namespace keelson::backup {

namespace {

absl::StatusOr<RestorePoint> point_at_time(objects::ObjectStore& objects, const Timeline& timeline,
                                           absl::Time time) {
  const auto full = std::find_if(timeline.fulls.rbegin(), timeline.fulls.rend(),
                                 [&](const FullEntry& each) { return each.name.time <= time; });
  const RestoreRange range = range_from(timeline, full->name);
  if (time > range.last_time && range.end < timeline.chain.size())
    return explain_end(objects, timeline, range);
  if (time > range.last_time) {
    return absl::OutOfRangeError("the changes from " + time_text(range.last_time) + " to " +
                                 time_text(time) + " have not been archived");
  }
  RestorePoint out{&timeline, range.last, time, ""};
  for (size_t i = range.begin; i < range.end; ++i) {
    const SegmentName& name = timeline.chain[i];
    if (name.time <= time || name.holds_auth()) continue;
    KEELSON_ASSIGN_OR_RETURN(const Segment segment, Segment::read(objects, timeline.name, name));
    const std::vector<Stamp>& stamps = segment.header().stamps;
    const auto later = std::ranges::upper_bound(stamps, time, {}, &Stamp::time);
    if (later == stamps.end()) return damaged_file(name.path(timeline.name), "its times are wrong");
    out.revision = std::max(later->revision - 1, range.first);
    if (!later->exact) {
      out.note = absl::StrFormat(
          "revision %d is left out, but may have been committed before %s: the member that "
          "archived it was down, paused or behind. Use --to-revision to include it",
          out.revision + 1, time_text(time));
    }
    break;
  }
  if (const std::optional<TimeGap> gap = time_gap_at(timeline, time)) {
    out.note = absl::StrFormat(
        "no server was running from %s to %s, or its clock jumped. If a clock was wrong, revision "
        "%d is not the state of that time: use --to-revision",
        time_text(gap->from), time_text(gap->to), out.revision);
  }
  return out;
}

// Fails like the timeline's own chain if no chain has the time.
absl::StatusOr<RestorePoint> point_on_any_chain(objects::ObjectStore& objects,
                                                const Timeline& timeline, absl::Time time) {
  absl::Status failure;
  for (const Timeline* chain : all_chains(timeline)) {
    absl::StatusOr<RestorePoint> point = point_at_time(objects, *chain, time);
    if (!absl::IsOutOfRange(point.status()) && !absl::IsNotFound(point.status())) return point;
    failure.Update(point.status());
  }
  return failure;
}

}  // namespace

absl::StatusOr<RestorePoint> find_restore_point(objects::ObjectStore& objects,
                                                std::span<const Timeline> timelines,
                                                const Target& target) {
  KEELSON_CHECK(!timelines.empty() && !(target.revision && target.time), "one target");
  KEELSON_ASSIGN_OR_RETURN(const Timeline* timeline, choose_timeline(timelines, target));
  if (target.time) return point_on_any_chain(objects, *timeline, *target.time);
  RestorePoint out;
  out.revision = target.revision.value_or(extent_of_chain(*timeline).last);
  const Timeline* chain = chain_for(*timeline, out.revision);
  out.timeline = chain != nullptr ? chain : timeline;  // whose chain then explains what is missing
  if (!target.revision && timelines.size() > 1 && timeline->head.ok() && timeline->head->parent) {
    out.note = "this is the newest timeline; to go back to the one before it, pass --timeline=" +
               timeline->head->parent->timeline;
  }
  if (const Revision highest = extent_of(*timeline).last;
      !target.revision && highest > out.revision) {
    out.note = absl::StrFormat(
        "another writer has archived later revisions, but at an earlier time; to restore those, "
        "pass --to-revision=%d",
        highest);
  }
  if (!target.revision && !timeline->head.ok())
    out.note = base::error_text(timeline->head.status()) + ", so newer files may be missing too";
  return out;
}

absl::Status explain_end(objects::ObjectStore& objects, const Timeline& timeline,
                         const RestoreRange& range) {
  KEELSON_CHECK(range.end < timeline.chain.size(), "a segment follows the range");
  const SegmentName& next = timeline.chain[range.end];
  const std::string until =
      absl::StrFormat("; the last restore point before that is revision %d at %s", range.last,
                      time_text(range.last_time));
  if (next.parent == 0 && range.end > 0) {
    return absl::OutOfRangeError(
        absl::StrFormat("revisions %d to %d were compacted before they could be archived, so "
                        "nothing can be restored from there to the next full backup%s",
                        range.last + 1, next.first - 1, until));
  }
  const absl::StatusOr<Segment> child = Segment::read(objects, timeline.name, next);
  const std::string folder = segment_folder(timeline.name);
  if (child.ok() && next.parent != 0)
    return absl::NotFoundError(folder + "/" + child->header().parent_file + " is missing" + until);
  const std::string lacks = absl::StrFormat("%s lacks revisions %d to %d%s", folder, range.last + 1,
                                            next.first - 1, until);
  return next.parent == 0 ? absl::OutOfRangeError(lacks) : absl::NotFoundError(lacks);
}

}  // namespace keelson::backup
