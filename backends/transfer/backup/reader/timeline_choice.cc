#include "backends/transfer/backup/reader/timeline_choice.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_format.h"
#include "api/base/status.h"

namespace keelson::backup {

namespace {

const Parent* parent_record(const Timeline& timeline) {
  return timeline.head.ok() && timeline.head->parent ? &*timeline.head->parent : nullptr;
}

// The timeline that its store has moved to, once that can be restored at least as far. Or null.
const Timeline* merged_into(std::span<const Timeline> timelines, const Timeline& timeline) {
  const Timeline* at = &timeline;
  for (const Timeline& later : timelines) {
    if (at->head.ok() && at->head->merged_into == later.name && later.name > at->name) at = &later;
  }
  const bool covers = !at->fulls.empty() && extent_of(*at).last >= extent_of(timeline).last;
  return at != &timeline && covers ? at : nullptr;
}

// Members that start together may each create a timeline, and then leave all but one unused.
bool is_unused(std::span<const Timeline> timelines, const Timeline& timeline) {
  if (merged_into(timelines, timeline) != nullptr) return true;
  return timeline.failure.ok() && timeline.fulls.empty() && timeline.chain.empty() &&
         std::ranges::any_of(timelines, [&](const Timeline& other) {
           return other.name > timeline.name &&
                  cluster_of_timeline(other.name) == cluster_of_timeline(timeline.name);
         });
}

// When its store began to write it, which retention does not change. The name has whole seconds.
absl::Time start_of(const Timeline& timeline) {
  if (timeline.head.ok() && timeline.head->created != absl::InfiniteFuture())
    return timeline.head->created;
  return std::min(extent_of(timeline).first_time,
                  *time_of_timeline(timeline.name) + absl::Seconds(1));
}

bool overlap(const Timeline& a, const Timeline& b) {
  return start_of(a) < extent_of(b).last_time && start_of(b) < extent_of(a).last_time;
}

std::string describe_timeline(const Timeline& timeline) {
  std::string out = "\n  " + timeline.name + ": ";
  if (!timeline.failure.ok()) return out + base::error_text(timeline.failure);
  const RestoreRange extent = extent_of(timeline);
  out += timeline.fulls.empty() ? "no verified full backup"
                                : absl::StrFormat("revisions %d to %d, from %s", extent.first,
                                                  extent.last, time_text(extent.first_time));
  if (extent.last > 0) out += " to " + time_text(extent.last_time);
  if (timeline.head.ok()) out += ", written by " + timeline.head->writer_name;
  if (const Parent* parent = parent_record(timeline)) out += ", parent " + parent->timeline;
  for (const FullName& name : timeline.unverified)
    out += "\n    " + describe_unverified(timeline, name);
  return out;
}

class TimelineChoice {
 public:
  TimelineChoice(std::span<const Timeline> timelines, const Target& target)
      : timelines_(timelines), target_(target) {}

  absl::StatusOr<const Timeline*> choose() const {
    if (std::ranges::all_of(timelines_, [](const Timeline& each) { return each.fulls.empty(); }))
      return absl::NotFoundError("there is no verified full backup:" + listing());
    KEELSON_RETURN_IF_ERROR(check_destination());
    std::vector<const Timeline*> matches;
    for (const Timeline& timeline : timelines_) {
      const Timeline* merged = merged_into(timelines_, timeline);
      if (merged != nullptr && reaches(*merged)) continue;
      if (!timeline.fulls.empty() && reaches(timeline)) matches.push_back(&timeline);
    }
    if (matches.empty()) return no_match();
    const Timeline& chosen = target_.revision ? *matches.front() : *matches.back();
    for (const Timeline* other : matches) {
      if (other != &chosen && !stands_for(chosen, *other))
        return ask("several timelines have such a point");
    }
    for (const Timeline* at = &chosen; const Timeline* parent = parent_of(*at); at = parent) {
      if (is_branch(*at) && !has_replaced(*at, *parent))
        return ask(at->name + " may be of a copy of the store");
    }
    return &chosen;
  }

  // Parents sort before their children, so even a damaged head forms no cycle.
  const Timeline* parent_of(const Timeline& timeline) const {
    const Parent* parent = parent_record(timeline);
    if (parent == nullptr || parent->timeline >= timeline.name) return nullptr;
    const auto found = std::ranges::find(timelines_, parent->timeline, &Timeline::name);
    return found == timelines_.end() ? nullptr : &*found;
  }

  // Whether its store ran beside that of its parent, or under another name. Needs no clock.
  // REQUIRES: parent_of(timeline).
  bool is_branch(const Timeline& timeline) const {
    const Timeline& parent = *parent_of(timeline);
    const Parent& record = *parent_record(timeline);
    return record.renamed || (parent.head.ok() ? parent.head->heartbeats > record.heartbeats
                                               : overlap(parent, timeline));
  }

  bool descends(const Timeline& timeline, const Timeline& ancestor) const {
    const Timeline* at = parent_of(timeline);
    while (at != nullptr && at != &ancestor) at = parent_of(*at);
    return at != nullptr;
  }

 private:
  absl::Status check_destination() const {
    for (const Timeline& timeline : timelines_) {
      if (!timeline.failure.ok()) return ask(timeline.name + " cannot be read");
      if (is_unused(timelines_, timeline)) continue;
      if (timeline.fulls.empty() && !is_superseded(timelines_, timeline))
        return ask("the newest timeline of a store has no verified full backup");
      for (const Timeline* earlier = timelines_.data(); earlier != &timeline; ++earlier) {
        if (overlap(*earlier, timeline) && !descends(timeline, *earlier) &&
            !is_unused(timelines_, *earlier))
          return ask("several stores have written to this destination at the same time");
      }
    }
    return absl::OkStatus();
  }

  // Whether the parent was stopped cleanly soon after the restored store had started, and before
  // the target. The newest point stays in doubt, because that store may be a test of the backups.
  bool has_replaced(const Timeline& timeline, const Timeline& parent) const {
    constexpr absl::Duration kMaxHandover = absl::Hours(1);
    const RestoreRange extent = extent_of(parent);
    const bool later = target_.time ? *target_.time > extent.last_time
                                    : target_.revision.value_or(0) > extent.last;
    return later && !parent_record(timeline)->renamed && parent.head.ok() &&
           parent.head->writer_id.empty() && extent.last_time <= start_of(timeline) + kMaxHandover;
  }

  absl::Status no_match() const {
    const auto skipped = [&](const Timeline& each) { return skips(each, *target_.time); };
    const char* cause = target_.time && std::ranges::any_of(timelines_, skipped)
                            ? ", or a wrong clock has skipped it; they hold:"
                            : ", which hold:";
    return absl::OutOfRangeError((target_.time ? time_text(*target_.time)
                                               : "revision " + std::to_string(*target_.revision)) +
                                 " is outside the backups" + cause + listing());
  }

  bool reaches(const Timeline& timeline) const {
    const RestoreRange extent = extent_of(timeline);
    if (target_.revision)
      return extent.first <= *target_.revision && *target_.revision <= extent.last;
    return !target_.time || (extent.first_time <= *target_.time &&
                             *target_.time <= extent.last_time && !skips(timeline, *target_.time));
  }

  // Whether `timeline` jumped over `time`, and its parent or child shows that the clock was wrong.
  bool skips(const Timeline& timeline, absl::Time time) const {
    const std::optional<TimeGap> gap = time_gap_at(timeline, time);
    if (!gap) return false;
    if (const Timeline* parent = parent_of(timeline); parent != nullptr && !is_branch(timeline)) {
      if (gap->contains(extent_of(*parent).last_time)) return true;
    }
    return std::ranges::any_of(timelines_, [&](const Timeline& child) {
      return parent_of(child) == &timeline && !is_branch(child) && gap->contains(start_of(child)) &&
             time >= start_of(child);
    });
  }

  // Whether `other`, which also reaches the target, cannot be what the operator means instead.
  bool stands_for(const Timeline& chosen, const Timeline& other) const {
    if (target_.time) return false;
    if (!target_.revision) return descends(chosen, other);
    const Timeline* at = &other;
    while (at != &chosen && parent_of(*at) && parent_record(*at)->revision >= *target_.revision)
      at = parent_of(*at);
    return at == &chosen;
  }

  std::string listing() const {
    std::string out;
    for (const Timeline& timeline : timelines_) out += describe_timeline(timeline);
    return out;
  }

  absl::Status ask(const std::string& reason) const {
    return absl::FailedPreconditionError(reason +
                                         "; choose a timeline with --timeline:" + listing());
  }

  const std::span<const Timeline> timelines_;
  const Target target_;
};

}  // namespace

absl::StatusOr<const Timeline*> choose_timeline(std::span<const Timeline> timelines,
                                                const Target& target) {
  return TimelineChoice(timelines, target).choose();
}

bool is_superseded(std::span<const Timeline> timelines, const Timeline& timeline) {
  const TimelineChoice choice(timelines, {});
  return is_unused(timelines, timeline) ||
         std::ranges::any_of(timelines, [&](const Timeline& each) {
           return choice.parent_of(each) == &timeline && !choice.is_branch(each);
         });
}

absl::Status check_removable(std::span<const Timeline> timelines, const std::string& name,
                             std::span<const std::string> removed) {
  const auto timeline = std::ranges::find(timelines, name, &Timeline::name);
  if (timeline == timelines.end() || timeline->fulls.empty()) return absl::OkStatus();
  const TimelineChoice choice(timelines, {});
  bool needed = choice.choose().value_or(nullptr) == &*timeline, last = true;
  for (const Timeline& other : timelines) {
    if (std::ranges::count(removed, other.name) > 0) continue;
    if (!other.fulls.empty()) last = false;
    if (other.fulls.empty() && choice.descends(other, *timeline) &&
        !is_superseded(timelines, other))
      needed = true;
  }
  if (!needed && !last) return absl::OkStatus();
  return absl::FailedPreconditionError("cannot remove " + name +
                                       ": it holds the newest verified full backup");
}

RestoreRange extent_of(const Timeline& timeline) {
  RestoreRange out = extent_of_chain(timeline);
  for (const Timeline& other : timeline.alternatives)
    out.last = std::max(out.last, restore_ranges(other).back().last);
  return out;
}

RestoreRange extent_of_chain(const Timeline& timeline) {
  RestoreRange out{0, 0, absl::InfiniteFuture(), absl::InfinitePast()};
  const auto include = [&](Revision revision, absl::Time time) {
    if (out.last == 0) out = {revision, revision, time, time};
    out.last = std::max(out.last, revision);
    out.last_time = std::max(out.last_time, time);
  };
  for (const FullEntry& full : timeline.fulls) include(full.name.revision, full.name.time);
  if (!timeline.chain.empty()) {
    include(timeline.chain.front().last, timeline.chain.front().time);
    include(timeline.chain.back().last, timeline.chain.back().time);
  }
  if (timeline.head.ok()) include(timeline.head->revision, timeline.head->time);
  return out;
}

std::optional<TimeGap> time_gap_at(const Timeline& timeline, absl::Time time) {
  if (!timeline.head.ok()) return std::nullopt;
  for (const TimeGap& gap : timeline.head->time_gaps) {
    if (gap.contains(time)) return gap;
  }
  return std::nullopt;
}

}  // namespace keelson::backup
