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
  if (origin.restored) return true;
  // Only a restore or a migration gives a new cluster its data.
  if (!predecessor.timeline.same_cluster) return !origin.empty && !predecessor.store_ran_before;
  // Otherwise an operator has run `keelson bump-revision`, or has loaded a dump.
  const bool by_accident = origin.noticed_loss && !predecessor.tables_replaced;
  return predecessor.coverage == Coverage::kLostBeforeBump && !by_accident;
}

// A store elsewhere may still be writing the timeline, and gets time to show that.
absl::Time warning_time(const RelatedTimeline& timeline, absl::Time now) {
  const absl::Duration silence =
      kSilentIntervals * std::max(timeline.head.interval, absl::Seconds(1));
  const bool long_silent = timeline.head.time + silence + kMaxClockSkew < now;
  return timeline.same_place || long_silent ? absl::InfinitePast() : now + silence;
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

bool is_served_elsewhere(const MissingWrites& missing, const Head& head) {
  return head.heartbeats >= missing.heartbeats + kHeartbeatsOfRunningStore;
}

}  // namespace keelson::backup
