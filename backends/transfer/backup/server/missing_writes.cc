#include "backends/transfer/backup/server/missing_writes.h"

#include <algorithm>

namespace keelson::backup {

namespace {

// Fewer may be the late writes of members that are dead.
constexpr uint64_t kHeartbeatsOfRunningStore = 3;
// In archive intervals: enough for those heartbeats, even after a change of the writer.
constexpr int kSilentIntervals = 8;

// Whether the store of `timeline` has gone on in one of `others`. Needs no clock.
bool has_successor(const RelatedTimeline& timeline, std::span<const RelatedTimeline> others) {
  return std::ranges::any_of(others, [&](const RelatedTimeline& other) {
    const std::optional<Parent>& parent = other.head.parent;
    const bool continues = parent && parent->timeline == timeline.name && !parent->renamed &&
                           parent->heartbeats >= timeline.head.heartbeats;
    return continues && other.same_place && other.head.heartbeats > 0;
  });
}

bool was_deliberate(const StoreOrigin& origin, const Predecessor& predecessor) {
  if (origin.chosen) return true;
  // Only a restore or a migration gives a new cluster its data.
  if (!predecessor.timeline.same_cluster) return !origin.empty && !predecessor.store_ran_before;
  // Otherwise an operator has run `keelson bump-revision`, or has loaded a dump.
  const bool by_accident = origin.noticed_loss && !predecessor.tables_replaced;
  return predecessor.coverage == Coverage::kLostBeforeBump && !by_accident;
}

// A store that may still be writing the timeline gets time to show that.
absl::Time end_of_silence(const Head& head, absl::Time now) {
  const absl::Duration silence = kSilentIntervals * std::max(head.interval, absl::Seconds(1));
  const bool long_silent = head.time + silence + kMaxClockSkew < now;
  return long_silent ? absl::InfinitePast() : now + silence;
}

absl::Time warning_time(const RelatedTimeline& timeline, absl::Time now) {
  return timeline.same_place ? absl::InfinitePast() : end_of_silence(timeline.head, now);
}

// A refusal is no harder than a wait, so a clone with the same host name and path gets that time
// too. It is not needed after a clean stop in this very place.
absl::Time refusal_time(const RelatedTimeline& timeline, absl::Time now) {
  const bool stopped_here = timeline.same_place && timeline.head.writer_id.empty();
  return stopped_here ? absl::InfinitePast() : end_of_silence(timeline.head, now);
}

bool has_last_change_of(const ComparedTimeline& compared) {
  const bool has_writes = compared.timeline.head.revision > 1;
  return has_writes && compared.coverage == Coverage::kHas;
}

// The newest timeline of this place that the store continues, as far as it can tell; or null.
const ComparedTimeline* find_own_timeline(std::span<const ComparedTimeline> all) {
  const ComparedTimeline* own = nullptr;
  for (const ComparedTimeline& each : all) {
    const RelatedTimeline& timeline = each.timeline;
    const bool written_here =
        timeline.same_cluster && timeline.same_place && timeline.head.heartbeats > 0;
    const bool continued = each.coverage == Coverage::kHas || each.coverage == Coverage::kUnknown;
    if (written_here && continued) own = &each;
  }
  return own;
}

// Whether the cluster has gone on without the timeline while this member was away.
bool was_left_behind(const RelatedTimeline& timeline, std::span<const ComparedTimeline> all) {
  return std::ranges::any_of(all, [&](const ComparedTimeline& each) {
    const RelatedTimeline& other = each.timeline;
    const bool is_later = other.name > timeline.name && other.head.time > timeline.head.time;
    return is_later && other.same_cluster && has_last_change_of(each);
  });
}

Predecessor as_predecessor(const RelatedTimeline& timeline, std::span<const ComparedTimeline> all) {
  const auto find = [&](const std::string& name) {
    return std::ranges::find_if(all, [&](const auto& each) { return each.timeline.name == name; });
  };
  const ComparedTimeline& compared = *find(timeline.name);
  Predecessor out{timeline, compared.coverage, timeline.head.revision, timeline.head.time};
  out.has_what_it_lacked = std::ranges::any_of(compared.missing, [&](const MissingWrites& each) {
    const auto lacked = find(each.timeline);
    return lacked != all.end() && has_last_change_of(*lacked);
  });
  return out;
}

}  // namespace

std::vector<RelatedTimeline> choose_predecessors(const std::string& own, const Head& own_head,
                                                 std::span<const RelatedTimeline> others) {
  const bool is_new = own_head.heartbeats == 0;
  const RelatedTimeline* last_here = nullptr;
  const RelatedTimeline* last_anywhere = nullptr;
  const auto keep_later = [](const RelatedTimeline*& last, const RelatedTimeline& each) {
    if (last == nullptr || each.head.time >= last->head.time) last = &each;
  };
  for (const RelatedTimeline& each : others) {
    if (each.head.heartbeats == 0 || has_successor(each, others)) continue;
    const bool after_own = each.name > own && each.head.time > own_head.time;
    if (each.same_place && (is_new || after_own)) keep_later(last_here, each);
    // A store that returns to its timeline owes nothing to the copies that ran meanwhile.
    if (is_new && each.same_cluster && !each.renamed) keep_later(last_anywhere, each);
  }
  std::vector<RelatedTimeline> out;
  if (last_here != nullptr) out.push_back(*last_here);
  if (last_anywhere == nullptr || last_anywhere == last_here) return out;
  if (last_here == nullptr || last_anywhere->head.time > last_here->head.time)
    out.push_back(*last_anywhere);
  return out;
}

bool ran_here_before(const RelatedTimeline& later, std::span<const RelatedTimeline> others) {
  return std::ranges::any_of(others, [&](const RelatedTimeline& each) {
    return each.same_cluster && each.same_place && each.name < later.name;
  });
}

std::vector<MissingWrites> find_missing_writes(const StoreOrigin& origin,
                                               const Predecessor& predecessor, absl::Time now) {
  if (was_deliberate(origin, predecessor)) return {};
  // The predecessor was the accident, and the operator has brought the right data back.
  if (predecessor.has_what_it_lacked) return {};
  std::vector<MissingWrites> out = predecessor.missing;
  const bool lacks =
      predecessor.coverage == Coverage::kLacks || predecessor.coverage == Coverage::kLostBeforeBump;
  const bool has_writes = predecessor.last_revision > 1;
  if (!lacks || !has_writes) return out;
  const RelatedTimeline& timeline = predecessor.timeline;
  out.push_back({timeline.name, predecessor.last_revision, predecessor.last_time,
                 timeline.head.heartbeats, warning_time(timeline, now)});
  return out;
}

std::vector<MissingWrites> find_missing_at_start(const StoreOrigin& origin, bool can_fail_over,
                                                 std::span<const ComparedTimeline> all,
                                                 absl::Time now) {
  const ComparedTimeline* compared_own = find_own_timeline(all);
  const RelatedTimeline own = compared_own != nullptr ? compared_own->timeline : RelatedTimeline();
  std::vector<RelatedTimeline> others;
  for (const ComparedTimeline& each : all) {
    if (&each != compared_own) others.push_back(each.timeline);
  }
  std::vector<MissingWrites> out;
  for (const RelatedTimeline& timeline : choose_predecessors(own.name, own.head, others)) {
    Predecessor predecessor = as_predecessor(timeline, all);
    predecessor.store_ran_before = compared_own != nullptr || ran_here_before(timeline, others);
    // The bump has kept the revisions apart, and an outage would not bring the writes back.
    const bool failed_over = can_fail_over && predecessor.coverage == Coverage::kLostBeforeBump;
    if (failed_over || was_left_behind(timeline, all)) continue;
    for (MissingWrites& missing : find_missing_writes(origin, predecessor, now)) {
      missing.warn_from = refusal_time(timeline, now);
      out.push_back(std::move(missing));
    }
  }
  return out;
}

bool is_served_elsewhere(const MissingWrites& missing, const Head& head) {
  return head.heartbeats >= missing.heartbeats + kHeartbeatsOfRunningStore;
}

}  // namespace keelson::backup
