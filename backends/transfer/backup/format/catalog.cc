#include "backends/transfer/backup/format/catalog.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/base/status.h"

namespace keelson::backup {

namespace {

// A parent always sorts before its child.
bool chain_order(const SegmentName& a, const SegmentName& b) {
  return std::tuple(a.last, a.holds_auth(), a.time, a.id) <
         std::tuple(b.last, b.holds_auth(), b.time, b.id);
}

// A member is about to start this timeline, or died before it could.
bool is_claim(objects::ObjectStore& objects, const Timeline& timeline) {
  if (!absl::IsNotFound(timeline.head.status()) || !timeline.chain.empty() ||
      !timeline.fulls.empty())
    return false;
  const absl::StatusOr<objects::Listing> writers = objects.list(writer_folder(timeline.name));
  return writers.ok() && std::ranges::none_of(writers->objects, &objects::ObjectInfo::size);
}

// Whether `segment` was archived after `head` had been composed. One that is beyond the head but
// dated before it is the last upload of a dead writer, whose store may have been set back since.
bool supersedes(const SegmentName& segment, const Head& head) {
  const bool has_later_revisions = segment.last > head.revision;
  // Of members that stop together, the last to write the head need not have the last changes.
  if (has_later_revisions && head.writer_id.empty()) return true;
  const bool has_later_users = segment.holds_auth() && segment.last == head.revision;
  return (has_later_revisions || has_later_users) && segment.time > head.latest_time();
}

std::optional<SegmentName> last_segment(const std::vector<SegmentName>& segments,
                                        const Head& head) {
  std::optional<SegmentName> out = head.segment;
  for (const SegmentName& each : segments) {
    if (supersedes(each, head) && (!out || chain_order(*out, each))) out = each;
  }
  return out;
}

bool covers(const std::vector<RestoreRange>& ranges, Revision first, Revision last) {
  return std::ranges::any_of(
      ranges, [&](const RestoreRange& each) { return each.first <= first && last <= each.last; });
}

std::vector<Timeline> find_alternatives(const Timeline& timeline,
                                        const std::vector<SegmentName>& segments) {
  std::vector<RestoreRange> covered = restore_ranges(timeline);
  if (covered.empty()) return {};
  const Revision oldest = covered.front().first;
  std::set<std::pair<Revision, uint32_t>> tried;
  for (const SegmentName& each : timeline.chain) tried.emplace(each.last, each.id);
  std::vector<Timeline> out;
  for (const SegmentName& segment : segments) {
    if (segment.holds_auth() || segment.last <= oldest) continue;
    if (tried.contains({segment.last, segment.id})) continue;
    // It also leads from the revision before it, and so has the times in between.
    if (covers(covered, std::max(segment.first - 1, oldest), segment.last)) continue;
    Timeline other{timeline.name, timeline.head, timeline.fulls, select_chain(segments, segment)};
    for (const SegmentName& each : other.chain) tried.emplace(each.last, each.id);
    std::vector<RestoreRange> added = restore_ranges(other);
    std::erase_if(added,
                  [&](const RestoreRange& each) { return covers(covered, each.first, each.last); });
    if (added.empty()) continue;
    covered.insert(covered.end(), added.begin(), added.end());
    out.push_back(std::move(other));
  }
  return out;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> list_timelines(objects::ObjectStore& objects) {
  KEELSON_ASSIGN_OR_RETURN(objects::Listing listing, objects.list(""));
  std::erase_if(listing.folders,
                [](const std::string& name) { return !cluster_of_timeline(name); });
  return std::move(listing.folders);
}

absl::StatusOr<std::vector<FullEntry>> list_fulls(objects::ObjectStore& objects,
                                                  const std::string& timeline) {
  KEELSON_ASSIGN_OR_RETURN(const objects::Listing listing, objects.list(full_folder(timeline)));
  std::map<FullName, FullEntry> entries;
  for (const objects::ObjectInfo& object : listing.objects) {
    const std::optional<FullName> name = parse_full_name(object.name);
    if (!name) continue;
    FullEntry& entry = entries[*name];
    entry.name = *name;
    const bool snapshot = object.name.ends_with(".db");
    (snapshot ? entry.has_snapshot : entry.has_manifest) = true;
    if (snapshot) entry.size = object.size;
  }
  std::vector<FullEntry> out;
  for (const auto& [name, entry] : entries) out.push_back(entry);
  return out;
}

absl::StatusOr<std::vector<SegmentName>> list_segments(objects::ObjectStore& objects,
                                                       const std::string& timeline) {
  KEELSON_ASSIGN_OR_RETURN(const objects::Listing listing, objects.list(segment_folder(timeline)));
  std::vector<SegmentName> out;
  for (const objects::ObjectInfo& object : listing.objects) {
    if (const auto name = parse_segment_name(object.name)) out.push_back(*name);
  }
  return out;
}

bool continues(const SegmentName& previous, const SegmentName& segment) {
  return segment.parent == previous.id && segment.first - 1 == previous.last;
}

std::vector<SegmentName> select_chain(std::vector<SegmentName> segments,
                                      const std::optional<SegmentName>& head) {
  if (head && std::ranges::find(segments, *head) == segments.end()) segments.push_back(*head);
  if (segments.empty()) return {};
  std::ranges::sort(segments, chain_order);
  auto at = head ? std::ranges::find(segments, *head) : segments.end() - 1;
  std::set<std::pair<uint32_t, Revision>> reached = {{at->id, at->last}};
  for (auto next = at + 1; next != segments.end(); ++next) {
    if (!reached.contains({next->parent, next->first - 1})) continue;
    reached.emplace(next->id, next->last);
    at = next;
  }
  std::vector<SegmentName> out;
  for (;;) {
    const SegmentName& child = out.emplace_back(*at);
    const auto earlier = std::make_reverse_iterator(at);
    const auto before_child = [&](const SegmentName& each) { return each.last < child.first; };
    const auto nearest = std::find_if(earlier, segments.rend(), before_child);
    if (nearest == segments.rend()) break;
    auto parent = nearest;
    while (parent != segments.rend() && parent->last == nearest->last && !continues(*parent, child))
      ++parent;
    const bool found = parent != segments.rend() && continues(*parent, child);
    at = std::prev((found ? parent : nearest).base());
  }
  std::ranges::reverse(out);
  return out;
}

void choose_chains(Timeline& timeline, std::vector<SegmentName> segments) {
  std::optional<SegmentName> last;
  if (timeline.head.ok()) {
    const std::optional<SegmentName>& named = timeline.head->segment;
    if (named && std::ranges::find(segments, *named) == segments.end()) segments.push_back(*named);
    last = last_segment(segments, *timeline.head);
  }
  timeline.chain = select_chain(segments, last);
  const bool all_in_chain = timeline.chain.size() == segments.size();
  timeline.alternatives =
      all_in_chain ? std::vector<Timeline>() : find_alternatives(timeline, segments);
}

// The head is read first, so that a running server's segment is listed if the head names it.
absl::StatusOr<Timeline> load_timeline(objects::ObjectStore& objects, const std::string& name) {
  Timeline out{name, read_head(objects, name), {}, {}};
  if (!out.head.ok() && !is_unreadable(out.head.status())) return out.head.status();
  KEELSON_ASSIGN_OR_RETURN(std::vector<SegmentName> segments, list_segments(objects, name));
  KEELSON_ASSIGN_OR_RETURN(const std::vector<FullEntry> fulls, list_fulls(objects, name));
  for (const FullEntry& full : fulls) {
    if (full.has_manifest) {
      out.fulls.push_back(full);
    } else {
      out.unverified.push_back(full.name);
    }
  }
  choose_chains(out, std::move(segments));
  return out;
}

absl::StatusOr<Manifest> check_manifest(objects::ObjectStore& objects, const std::string& timeline,
                                        const FullEntry& full) {
  const std::string path = full.name.snapshot_path(timeline);
  if (!full.has_snapshot) return missing_file(path);
  KEELSON_ASSIGN_OR_RETURN(Manifest out, read_manifest(objects, full.name.manifest_path(timeline)));
  KEELSON_RETURN_IF_ERROR(check_size(path, full.size, out));
  return out;
}

std::string describe_unverified(const Timeline& timeline, const FullName& name) {
  return name.manifest_path(timeline.name) +
         " is missing, so its snapshot is not used; it may still be being verified";
}

absl::StatusOr<std::vector<Timeline>> load_timelines(objects::ObjectStore& objects,
                                                     const std::string& only) {
  KEELSON_ASSIGN_OR_RETURN(std::vector<std::string> names, list_timelines(objects));
  if (!only.empty() && !names.empty() && std::ranges::find(names, only) == names.end()) {
    return absl::NotFoundError("there is no timeline " + only + "; the timelines are " +
                               absl::StrJoin(names, ", "));
  }
  std::vector<Timeline> out;
  for (const std::string& name : names) {
    if (!only.empty() && name != only) continue;
    absl::StatusOr<Timeline> timeline = load_timeline(objects, name);
    const absl::Status status = timeline.status();
    if (!status.ok() && !is_unusable(status)) return status;
    if (status.ok() && only.empty() && is_claim(objects, *timeline)) continue;
    out.push_back(status.ok() ? *std::move(timeline) : Timeline{name, status, {}, {}, {}, status});
  }
  if (out.empty())
    return absl::NotFoundError("found no backups; the URL must be the server's --backup-url");
  if (std::ranges::none_of(out, &absl::Status::ok, &Timeline::failure)) return out.back().failure;
  return out;
}

RestoreRange range_from(const Timeline& timeline, const FullName& full) {
  const std::vector<SegmentName>& chain = timeline.chain;
  const auto covered = [&](const SegmentName& each) {
    return each.last < full.revision || (each.last == full.revision && !each.holds_auth());
  };
  const auto begin =
      static_cast<size_t>(std::ranges::partition_point(chain, covered) - chain.begin());
  RestoreRange out{full.revision, full.revision, full.time, full.time, begin, begin};
  for (; out.end < chain.size(); ++out.end) {
    const SegmentName& next = chain[out.end];
    const bool follows =
        next.first - 1 <= full.revision || (out.end > begin && continues(chain[out.end - 1], next));
    if (!follows) break;
    out.last = next.last;
    out.last_time = std::max(out.last_time, next.time);
  }
  if (out.end == chain.size() && timeline.head.ok() && timeline.head->revision <= out.last)
    out.last_time = std::max(out.last_time, timeline.head->time);
  return out;
}

std::vector<SegmentName> segments_to_restore(const Timeline& timeline, const FullName& full,
                                             const Manifest& manifest, Revision revision,
                                             absl::Time time) {
  const std::vector<SegmentName>& chain = timeline.chain;
  const RestoreRange range = range_from(timeline, full);
  // Users and roles are dated early, so they may be newer than a full backup that follows them.
  size_t begin = range.begin;
  while (begin > 0 && !chain[begin - 1].holds_auth()) --begin;
  std::vector<SegmentName> out;
  if (begin > 0 && chain[begin - 1].time > manifest.after_segments) out.push_back(chain[begin - 1]);
  for (const SegmentName& name : std::span(chain).first(range.end).subspan(range.begin)) {
    const bool needed = name.holds_auth() ? name.time > manifest.after_segments &&
                                                name.last <= revision && name.time <= time
                                          : std::max(name.first, range.first + 1) <= revision;
    if (needed) out.push_back(name);
  }
  return out;
}

std::vector<RestoreRange> restore_ranges(const Timeline& timeline) {
  std::vector<RestoreRange> out;
  for (const FullEntry& full : timeline.fulls) {
    if (!full.complete()) continue;
    const RestoreRange range = range_from(timeline, full.name);
    if (out.empty() || range.first > out.back().last) {
      out.push_back(range);
      continue;
    }
    RestoreRange& merged = out.back();
    merged.last = std::max(merged.last, range.last);
    merged.last_time = std::max(merged.last_time, range.last_time);
    merged.end = std::max(merged.end, range.end);
  }
  return out;
}

std::vector<const Timeline*> all_chains(const Timeline& timeline) {
  std::vector<const Timeline*> out = {&timeline};
  for (const Timeline& each : timeline.alternatives) out.push_back(&each);
  return out;
}

const Timeline* chain_for(const Timeline& timeline, Revision revision) {
  for (const Timeline* each : all_chains(timeline)) {
    if (covers(restore_ranges(*each), revision, revision)) return each;
  }
  return nullptr;
}

}  // namespace keelson::backup
