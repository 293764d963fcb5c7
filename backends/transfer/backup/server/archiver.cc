#include "backends/transfer/backup/server/archiver.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "backends/transfer/backup/format/catalog.h"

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

// How long a request for a backup waits for a heartbeat that would confirm the timeline.
constexpr base::Duration kMaxRequestWait = std::chrono::seconds(15);

// The barriers of the first two may have begun before this member applied its change.
constexpr int kMissedHeartbeats = 3;

absl::Status no_quorum() {
  return absl::UnavailableError(
      "this member cannot confirm that it has the latest data, because it has no leader or no "
      "database connection");
}

bool are_siblings(const Head& a, const Head& b) {
  return a.parent.value_or(Parent()).timeline == b.parent.value_or(Parent()).timeline;
}

void log_merge(const Context& context, const std::string& timeline, const Head& head) {
  KEELSON_LOG(context.runtime.logger, kInfo, "merged backup timelines that started together",
              {"timeline", timeline}, {"merged-into", head.merged_into});
}

}  // namespace

Archiver::Archiver(const Context& context, ChangeBuffer& buffer)
    : context_(context),
      buffer_(buffer),
      history_(context, buffer),
      auth_(context),
      writer_(context, history_, buffer, auth_),
      ownership_(context) {}

absl::Status Archiver::step(bool force) {
  if (failed_) waiting_since_ = context_.runtime.clock.now();
  ownership_.sample_raft_state();
  if (location().empty()) {
    KEELSON_RETURN_IF_ERROR(ownership_.locate());
    first_step_ = context_.runtime.clock.now();
  }
  leave_if_went_back();
  absl::Status status = tip_ ? follow(force) : absl::OkStatus();
  if (status.ok() && !tip_) status = join_or_create(force);
  if (status.ok() && tip_ && tip_->confirmed) status = ownership_.record(*tip_);
  failed_ = !status.ok();
  return status;
}

bool Archiver::leave_if_went_back() {
  if (!buffer_.take_went_back()) return false;
  auth_.clear();
  if (tip_) leave("the database was replaced by an earlier state", false);
  return true;
}

void Archiver::keep_time() {
  auth_.sample().IgnoreError();  // the next sample dates the change just as early
  history_.synchronize();
  ownership_.sample_raft_state();
}

absl::Status Archiver::finish() {
  finishing_ = true;
  if (tip_ && !active() && !writer_.has_changes(tip_->head)) return absl::OkStatus();
  next_search_ = {};
  KEELSON_RETURN_IF_ERROR(step(false));
  if (!tip_ && buffer_.bytes() > 0) {
    return absl::UnavailableError(
        "this member has not found or started a timeline yet; another member, or this one after "
        "its next start, has to archive them");
  }
  return active() ? writer_.release(*tip_) : absl::OkStatus();
}

absl::Status Archiver::converge_timelines() {
  KEELSON_ASSIGN_OR_RETURN(SearchResult result, search());
  if (result.found) {
    // A restore would otherwise take the two timelines for those of two stores.
    if (active() && are_siblings(tip_->head, result.found->head)) {
      search_soon();  // in case this fails
      KEELSON_RETURN_IF_ERROR(merge_into(*result.found));
    }
    join(*std::move(result.found));
  } else if (active()) {
    for (const std::string& name : result.older) {
      // A failure must not stop the archiving. The next search repeats it.
      if (const absl::Status status = merge_if_stale(name); !status.ok()) {
        KEELSON_LOG(context_.runtime.logger, kWarn, "failed to merge a backup timeline",
                    {"timeline", name}, {"error", base::error_text(status)});
      }
    }
  }
  return absl::OkStatus();
}

absl::Status Archiver::merge_into(const Tip& newer) {
  // Only this timeline can restore the revisions before the other's first full backup.
  KEELSON_ASSIGN_OR_RETURN(const auto fulls, list_fulls(context_.objects, newer.timeline));
  const Revision first = fulls.empty() ? newer.head.revision : fulls.front().name.revision;
  Position position = history_.synchronize();
  if (tip_->head.revision < first && first <= position.revision &&
      history_.first_available() <= tip_->head.revision + 1 &&
      history_.match(tip_->head, position) == LocalHistory::Match::kSame) {
    position.revision = first;
    position.current = false;
    KEELSON_RETURN_IF_ERROR(writer_.advance(*tip_, position));
  }
  Tip merged = *tip_;  // this member stays the writer if the release fails
  merged.head.merged_into = newer.timeline;
  KEELSON_RETURN_IF_ERROR(writer_.release(merged));
  log_merge(context_, merged.timeline, merged.head);
  return absl::OkStatus();
}

absl::Status Archiver::merge_if_stale(const std::string& older) {
  if (*time_of_timeline(older) < *time_of_timeline(tip_->timeline) - kMaxClockSkew)
    return absl::OkStatus();
  absl::StatusOr<Head> head = read_head(context_.objects, older);
  if (!head.ok() || !head->merged_into.empty() || !are_siblings(*head, tip_->head) ||
      !is_outdated(*head))
    return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const bool own, ownership_.is_recorded(older));
  if (!own || history_.match(*head, history_.synchronize()) != LocalHistory::Match::kSame)
    return absl::OkStatus();
  head->merged_into = tip_->timeline;
  KEELSON_RETURN_IF_ERROR(write_head(context_.objects, older, *head));
  log_merge(context_, older, *head);
  return absl::OkStatus();
}

absl::Status Archiver::follow(bool force) {
  if (context_.runtime.clock.now() >= next_search_) KEELSON_RETURN_IF_ERROR(converge_timelines());
  absl::StatusOr<Head> head = read_head(context_.objects, tip_->timeline);
  if (head.ok() && !head->merged_into.empty()) {
    KEELSON_RETURN_IF_ERROR(converge_timelines());
    head = read_head(context_.objects, tip_->timeline);
  }
  if (is_missing_or_damaged(head.status())) {
    context_.counters.gaps.add();
    leave(base::error_text(head.status()) + "; check that the destination is still mounted", true);
    return absl::OkStatus();
  }
  KEELSON_RETURN_IF_ERROR(head.status());
  const Position position = history_.synchronize();
  // That wait may have lasted through a failover.
  if (leave_if_went_back()) return absl::OkStatus();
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
    KEELSON_ASSIGN_OR_RETURN(tip_->confirmed, ownership_.is_own(*tip_, position));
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
  head.broken_at = std::max(head.broken_at, before.broken_at);
  tip_->head = std::move(head);
  buffer_.trim(tip_->head.revision);
  return missed_ < kMissedHeartbeats;
}

absl::Status Archiver::write_if_due(const Position& position, bool force) {
  if (force && !position.current) return no_quorum();
  const Head& head = tip_->head;
  const bool of_peer = written_by_peer(context_, head);
  const bool elected = leads() && leader_ == head.writer_member && of_peer;
  if (const MemberId leader = context_.store.status().leader; leader != MemberId())
    leader_ = leader;
  const bool future = head.latest_time() > position.time + kMaxClockSkew;
  if (active() && !future) return writer_.advance(*tip_, position);
  if (finishing_) return save_last_changes(position, future);
  if (future) return handle_future_head(force);
  const bool wanted = force && (vacant() || (of_peer && tip_->confirmed));
  if (!wanted && !should_take_over(position, elected)) {
    const bool running = moved_ && missed_ == 0 && waited() <= intervals(1);
    const bool too_slow = !tip_->confirmed && std::min(waited(), intervals(1)) > kMaxRequestWait;
    if (!force || !(running || too_slow)) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "timeline " + tip_->timeline + " is being written by " + head.writer_name +
        ", which is not known to be a peer of this member until it has archived a new write; ask "
        "that server for the backup, or give a copy of a store its own --backup-url");
  }
  if (!tip_->confirmed) {
    abandon("this store was copied or moved, or has not written it since an upgrade");
    return absl::OkStatus();
  }
  KEELSON_LOG(context_.runtime.logger, kInfo, "taking over backups", {"timeline", tip_->timeline},
              {"previous-writer", head.writer_name});
  search_soon();  // the previous writer may have left a timeline to merge
  return writer_.advance(*tip_, position);
}

// This member may have acknowledged writes that no other will archive.
absl::Status Archiver::save_last_changes(const Position& position, bool future) {
  const Head& head = tip_->head;
  if (position.revision < head.revision || !writer_.has_changes(head)) return absl::OkStatus();
  const bool of_peer = written_by_peer(context_, head);
  if (tip_->confirmed && !future) {
    if (vacant()) return writer_.advance(*tip_, position);
    if (of_peer || head.writer_member == context_.cluster.local_id()) {
      return history_.first_available() > head.revision + 1 ? absl::OkStatus()
                                                            : writer_.append_only(*tip_, position);
    }
  }
  if (!of_peer || vacant() || !moved_ || waited() >= intervals(kTakeoverIntervals))
    abandon("this member is stopping, and cannot add its last changes to it");
  return absl::OkStatus();
}

// It may be this member's clock that is wrong, so the others get time to continue the timeline.
absl::Status Archiver::handle_future_head(bool force) {
  const std::string reason =
      "it is dated " + time_text(tip_->head.latest_time()) + ", so a clock is or was wrong";
  if (waited() >= intervals(takeover_by_others())) {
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
  if (!tip_->confirmed) order += takeover_by_others();
  return waited() >= intervals(order);
}

absl::StatusOr<SearchResult> Archiver::search() {
  const bool confirmed = tip_ && tip_->confirmed;
  using enum SearchScope::Unconfirmed;
  SearchScope scope{tip_ ? tip_->timeline : "", abandoned_, kNone};
  if (finishing_ && !confirmed) scope.unconfirmed = kWrittenByPeer;
  if (!tip_ && !parent_) scope.unconfirmed = kAll;
  KEELSON_ASSIGN_OR_RETURN(SearchResult out,
                           search_timelines(context_, history_, ownership_, scope));
  next_search_ = context_.runtime.clock.now() + intervals(kSearchIntervals);
  return out;
}

absl::Status Archiver::join_or_create(bool force) {
  // The second attempt follows a timeline that has turned out to be a copy's.
  for (int attempt = 0; attempt < 2 && !tip_; ++attempt) {
    KEELSON_ASSIGN_OR_RETURN(SearchResult result, search());
    // It may be this store's timeline, behind a bucket policy that is being changed.
    if (!(result.found && result.found->confirmed) &&
        context_.runtime.clock.now() - first_step_ < intervals(kUndecidedIntervals))
      KEELSON_RETURN_IF_ERROR(result.denied);
    if (!result.found) return create_if_due(result, force);
    join(*std::move(result.found));
    KEELSON_RETURN_IF_ERROR(follow(force));
  }
  return absl::OkStatus();
}

absl::Status Archiver::create_if_due(const SearchResult& result, bool force) {
  const Position position = history_.synchronize();
  // The time that the barrier waited for an election must not count against the new leader.
  if (!std::exchange(was_current_, position.current)) waiting_since_ = context_.runtime.clock.now();
  const bool compacted = result.undecided && !parent_;
  // Without a quorum, only a timeline that it has just left shows that this member is not stale.
  const bool last_chance =
      finishing_ && (parent_ || (position.current && !compacted && buffer_.bytes() > 0));
  if (!position.current && !last_chance) return force ? no_quorum() : absl::OkStatus();
  const int delay = rank() * kCreateIntervals + (compacted && !alone() ? kUndecidedIntervals : 0);
  if (!force && !last_chance && waited() < intervals(delay)) return absl::OkStatus();
  Parent parent = parent_.value_or(result.previous);
  if (parent.timeline.empty()) {
    KEELSON_ASSIGN_OR_RETURN(parent.timeline, restored_from(context_));
  }
  KEELSON_ASSIGN_OR_RETURN(tip_, writer_.create(position, parent));
  // An instance that has only just started may be creating one too.
  search_soon();
  parent_.reset();
  ownership_.on_new_timeline();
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
  outdated_ = is_outdated(tip.head);
  waiting_since_ = context_.runtime.clock.now();
  owed_ = 0;
  moved_ = false;
  ownership_.on_new_timeline();
  parent_.reset();
  tip_ = std::move(tip);
}

void Archiver::leave(const std::string& reason, bool same_history) {
  KEELSON_LOG(context_.runtime.logger, kWarn, "leaving the backup timeline",
              {"timeline", tip_->timeline}, {"reason", reason});
  const Head& head = tip_->head;
  const bool of_member =
      context_.options.has_leader && written_by_peer(context_, head) &&
      std::ranges::count(context_.cluster.members(), head.writer_name, &model::Member::name) > 0;
  // After an upgrade, any instance may be the first to start.
  const bool upgraded = context_.options.shared && head.created == absl::InfiniteFuture();
  const bool renamed = head.writer_name != context_.options.member_name && !of_member && !upgraded;
  parent_ = {tip_->timeline, 0, same_history ? head.revision : 0, renamed && !tip_->confirmed};
  waiting_since_ = context_.runtime.clock.now();
  owed_ = 0;
  tip_.reset();
}

void Archiver::abandon(const std::string& reason) {
  abandoned_.insert(tip_->timeline);
  leave(reason, true);
}

bool Archiver::is_outdated(const Head& head) const {
  return wall_time(context_.runtime.clock) - head.time >
         absl::FromChrono(intervals(kTakeoverIntervals + 1));
}

int Archiver::takeover_by_others() const {
  return alone() ? 0 : static_cast<int>(context_.cluster.members().size()) + 2 * kTakeoverIntervals;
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
