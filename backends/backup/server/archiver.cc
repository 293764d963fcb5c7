#include "backends/backup/server/archiver.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"

namespace keelson::backup {

namespace {

// In archive intervals. A writer may miss one interval without being replaced.
constexpr int kTakeoverIntervals = 2;
// For each member that should create the timeline before this one.
constexpr int kCreateIntervals = 4;
// Long enough for a member that is on the timeline to take it over and make it recognizable.
constexpr int kUndecidedIntervals = 12;
// Members that created timelines at the same time agree on the newest one after this long.
constexpr int kSearchIntervals = 12;

// The barriers of the first two may have begun before this member applied its change.
constexpr int kMissedHeartbeats = 3;

absl::Status no_quorum() {
  return absl::UnavailableError(
      "this member cannot confirm that it has the latest data, because it has no leader or no "
      "database connection");
}

}  // namespace

Archiver::Archiver(const Context& context, ChangeBuffer& buffer)
    : context_(context),
      buffer_(buffer),
      history_(context, buffer),
      auth_(context),
      writer_(context, history_, buffer, auth_) {}

absl::Status Archiver::step(bool force) {
  if (failed_) waiting_since_ = context_.runtime.clock.now();
  if (location_.empty()) {
    KEELSON_ASSIGN_OR_RETURN(location_, context_.options.location());
  }
  if (buffer_.take_went_back()) {
    auth_.clear();
    if (tip_) leave("the database was replaced by an earlier state", false);
  }
  absl::Status status = tip_ ? follow(force) : absl::OkStatus();
  if (status.ok() && !tip_) status = join_or_create(force);
  // Once more, if that timeline turned out to be a copy's.
  if (status.ok() && !tip_ && parent_) status = join_or_create(force);
  if (status.ok() && tip_ && tip_->confirmed && !recorded_) {
    status = add_writer(context_.objects, tip_->timeline, location_, context_.options.member_name);
    recorded_ = status.ok();
  }
  failed_ = !status.ok();
  return status;
}

void Archiver::keep_time() {
  auth_.sample().IgnoreError();  // the next sample dates the change just as early
  history_.synchronize();
}

absl::Status Archiver::finish() {
  finishing_ = true;
  if (tip_ && !active() && !writer_.has_changes(tip_->head)) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(step(false));
  return active() ? writer_.release(*tip_) : absl::OkStatus();
}

absl::Status Archiver::follow(bool force) {
  if (context_.runtime.clock.now() >= next_search_) {
    KEELSON_ASSIGN_OR_RETURN(SearchResult newer, search());
    if (newer.found) join(*std::move(newer.found));
  }
  absl::StatusOr<Head> head = read_head(context_.objects, tip_->timeline);
  if (is_missing_or_damaged(head.status())) {
    context_.counters.gaps.add();
    leave(base::error_text(head.status()) + "; check that the destination is still mounted", true);
    return absl::OkStatus();
  }
  KEELSON_RETURN_IF_ERROR(head.status());
  const Position position = history_.synchronize();
  const LocalHistory::Match match = history_.match(*head, position);
  if (match == LocalHistory::Match::kDifferent) {
    leave("it holds a different history, so this store or its writer is a copy", false);
    return absl::OkStatus();
  }
  if (!observe(*std::move(head), position)) {
    abandon("its writer is running but lacks this member's changes, so one of them is a copy");
    return absl::OkStatus();
  }
  if (!tip_->confirmed && match == LocalHistory::Match::kSame) {
    KEELSON_ASSIGN_OR_RETURN(tip_->confirmed, is_own_timeline(position));
  }
  return write_if_due(position, force);
}

bool Archiver::observe(Head head, const Position& position) {
  const Head& before = tip_->head;
  if (head.heartbeats != before.heartbeats || head.revision != before.revision ||
      head.writer_id != before.writer_id) {
    waiting_since_ = context_.runtime.clock.now();
    moved_ = true;
    outdated_ = false;
  }
  if (head.time != before.time) tip_->time_seen = position.monotonic;
  if (head.revision >= owed_) {
    owed_ = position.revision;
    missed_ = 0;
  } else if (head.heartbeats > before.heartbeats) {
    ++missed_;
  }
  tip_->head = std::move(head);
  tip_->head.broken_at = std::max(tip_->head.broken_at, broken_at_);
  buffer_.trim(tip_->head.revision);
  return missed_ < kMissedHeartbeats;
}

absl::StatusOr<bool> Archiver::is_own_timeline(const Position& position) {
  const Head& head = tip_->head;
  if (position.current && !joined_at_) joined_at_ = position.revision;
  // Only a peer can archive a change that was committed after this member had started.
  const bool has_later_change = joined_at_ && head.revision > *joined_at_;
  if (has_same_raft_state(context_, head) || (has_later_change && written_by_peer(context_, head)))
    return true;
  return has_writer(context_.objects, tip_->timeline, location_);
}

absl::Status Archiver::write_if_due(const Position& position, bool force) {
  if (force && !position.current) return no_quorum();
  const Head& head = tip_->head;
  const bool of_peer = written_by_peer(context_, head);
  const bool elected = leads() && leader_ == head.writer_member && of_peer;
  if (const MemberId leader = context_.store.status().leader; leader != MemberId())
    leader_ = leader;
  if (head.latest_time() > position.time + kMaxClockSkew) return handle_future_head(force);
  if (active()) return writer_.advance(*tip_, position);
  // This member may have acknowledged writes that the writer will never see.
  const bool last_chance = finishing_ && writer_.has_changes(head) &&
                           position.revision >= head.revision && (tip_->confirmed || alone()) &&
                           history_.first_available() <= head.revision + 1;
  if (last_chance && tip_->confirmed && !vacant()) return writer_.append_only(*tip_, position);
  const bool wanted = last_chance || (force && (vacant() || (of_peer && tip_->confirmed)));
  if (!wanted && !should_take_over(position, elected)) {
    if (!force || !moved_ || missed_ > 0 || waited() > intervals(1)) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "timeline " + tip_->timeline + " is being written by " + head.writer_name +
        ", which is not known to be a peer of this member; ask that server for the backup, or give "
        "a copy of a store its own --backup-url");
  }
  if (!tip_->confirmed) {
    abandon("this store was copied or moved, or has not written it since an upgrade");
    return absl::OkStatus();
  }
  KEELSON_LOG(context_.runtime.logger, kInfo, "taking over backups", {"timeline", tip_->timeline},
              {"previous-writer", head.writer_name});
  return writer_.advance(*tip_, position);
}

// It may be this member's clock that is wrong, so the others get time to continue the timeline.
absl::Status Archiver::handle_future_head(bool force) {
  const std::string reason =
      "it is dated " + time_text(tip_->head.latest_time()) + ", so a clock is or was wrong";
  const auto members = static_cast<int>(context_.cluster.members().size());
  if (alone() || waited() >= intervals(members + 2 * kTakeoverIntervals)) {
    abandon(reason);
    return absl::OkStatus();
  }
  if (active()) {
    KEELSON_RETURN_IF_ERROR(writer_.release(*tip_));
    waiting_since_ = context_.runtime.clock.now();
  }
  if (!force) return absl::OkStatus();
  return absl::FailedPreconditionError("cannot write timeline " + tip_->timeline + ": " + reason);
}

bool Archiver::should_take_over(const Position& position, bool elected) const {
  const Revision next = tip_->head.revision + 1;
  // Without a quorum, the last changes are still worth saving.
  if (!position.current && (position.revision < next || !tip_->confirmed)) return false;
  // A member that was down or behind leaves it to one that has the changes and their times.
  const bool well_placed = position.revision < next || (history_.first_available() <= next &&
                                                        buffer_.stamps(next, next).front().exact);
  if (elected && well_placed && tip_->confirmed) return true;
  int order = rank() + (vacant() ? 0 : kTakeoverIntervals);
  if (!alone() && !well_placed) order += 2 * kTakeoverIntervals;
  if (!alone() && !tip_->confirmed) order += kUndecidedIntervals;
  return waited() >= intervals(order);
}

absl::StatusOr<SearchResult> Archiver::search() {
  KEELSON_ASSIGN_OR_RETURN(
      SearchResult out,
      search_timelines(context_, history_,
                       {location_, tip_ ? tip_->timeline : "", abandoned_, !tip_ && !parent_}));
  next_search_ = context_.runtime.clock.now() + intervals(kSearchIntervals);
  return out;
}

absl::Status Archiver::join_or_create(bool force) {
  KEELSON_ASSIGN_OR_RETURN(SearchResult result, search());
  if (result.found) {
    join(*std::move(result.found));
    return follow(force);
  }
  const Position position = history_.synchronize();
  // The time that the barrier waited for an election must not count against the new leader.
  if (!std::exchange(was_current_, position.current)) waiting_since_ = context_.runtime.clock.now();
  if (!position.current) return force ? no_quorum() : absl::OkStatus();
  const bool compacted = result.undecided && !parent_;
  const int delay = rank() * kCreateIntervals + (compacted && !alone() ? kUndecidedIntervals : 0);
  if (!force && waited() < intervals(delay)) return absl::OkStatus();
  Parent parent = parent_.value_or(Parent{result.previous});
  if (parent.timeline.empty()) {
    KEELSON_ASSIGN_OR_RETURN(parent.timeline, restored_from(context_));
  }
  KEELSON_ASSIGN_OR_RETURN(tip_, writer_.create(position, parent));
  parent_.reset();
  recorded_ = false;
  KEELSON_LOG(context_.runtime.logger, kInfo, "started a new backup timeline",
              {"timeline", tip_->timeline}, {"revision", position.revision},
              {"parent", parent.timeline});
  if (compacted) {
    context_.counters.gaps.add();
    KEELSON_LOG(context_.runtime.logger, kWarn,
                "cannot continue the previous backup timeline, because its last revision is "
                "compacted; the revisions in between cannot be restored");
  }
  return absl::OkStatus();
}

void Archiver::join(Tip tip) {
  KEELSON_LOG(context_.runtime.logger, kInfo, "found a backup timeline with this member's history",
              {"timeline", tip.timeline}, {"archived-revision", tip.head.revision});
  outdated_ = wall_time(context_.runtime.clock) - tip.head.time >
              absl::FromChrono(intervals(kTakeoverIntervals + 1));
  waiting_since_ = context_.runtime.clock.now();
  owed_ = 0;
  moved_ = recorded_ = false;
  joined_at_.reset();
  broken_at_ = absl::InfinitePast();
  parent_.reset();
  tip_ = std::move(tip);
}

void Archiver::leave(const std::string& reason, bool same_history) {
  KEELSON_LOG(context_.runtime.logger, kWarn, "leaving the backup timeline",
              {"timeline", tip_->timeline}, {"reason", reason});
  const Head& head = tip_->head;
  const bool renamed =
      head.writer_name != context_.options.member_name &&
      !(context_.options.has_leader && written_by_peer(context_, head) &&
        std::ranges::count(context_.cluster.members(), head.writer_name, &model::Member::name) > 0);
  parent_ = {tip_->timeline, 0, same_history ? head.revision : 0, renamed && !tip_->confirmed};
  waiting_since_ = context_.runtime.clock.now();
  owed_ = 0;
  tip_.reset();
}

void Archiver::abandon(const std::string& reason) {
  abandoned_.insert(tip_->timeline);
  leave(reason, true);
}

bool Archiver::leads() const {
  return context_.options.has_leader &&
         context_.store.status().leader == context_.cluster.local_id();
}

int Archiver::rank() const {
  if (leads()) return 0;
  const MemberId self = context_.cluster.local_id();
  const MemberId leader = context_.options.has_leader ? context_.store.status().leader : MemberId();
  const auto precedes = [&](const model::Member& each) {
    return each.id < self || each.id == leader;
  };
  return static_cast<int>(std::ranges::count_if(context_.cluster.members(), precedes));
}

// With a very short interval, one slow request must not look like a dead writer.
base::Duration Archiver::intervals(int count) const {
  return count *
         std::max<base::Duration>(context_.options.archive_interval, std::chrono::seconds(1));
}

}  // namespace keelson::backup
