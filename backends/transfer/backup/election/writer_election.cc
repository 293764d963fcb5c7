#include "backends/transfer/backup/election/writer_election.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/status.h"

namespace keelson::backup {

namespace {

// In archive intervals. A writer may miss one interval without being replaced.
constexpr int kTakeoverIntervals = 2;
// For each member that should create the timeline before this one.
constexpr int kCreateIntervals = 4;
// Long enough for a member that is on the timeline to take it over and make it recognizable.
constexpr int kUndecidedIntervals = 12;
// Between searches for a newer timeline.
constexpr int kSearchIntervals = 12;

// How long a claim holds up a member. One that is stopping has only a few seconds.
constexpr std::chrono::seconds kClaimTimeout(10), kClaimTimeoutAtStop(2);
// How long a request for a backup waits for a heartbeat that would identify the timeline.
constexpr std::chrono::seconds kMaxRequestWait(15);

// The barriers of the first two may have begun before this member applied its change.
constexpr int kMissedHeartbeats = 3;

Action wait_or_refuse(const Observation& seen, absl::Status reason) {
  return {seen.demand == Demand::kBackup ? Action::kRefuse : Action::kWait, "", std::move(reason)};
}

Action no_quorum(const Observation& seen) {
  return wait_or_refuse(
      seen,
      absl::UnavailableError(
          "this member cannot confirm that it has the latest data, because it has no leader or no "
          "database connection"));
}

bool alone(const Observation& seen) {
  return seen.members.size() <= 1;
}

// 0 for the member that should write; the others wait longer, each by a different amount.
int rank(const Observation& seen) {
  if (seen.leader == seen.self) return 0;
  return static_cast<int>(std::ranges::count_if(seen.members, [&](const model::Member& each) {
    return each.id < seen.self || each.id == seen.leader;
  }));
}

// In intervals: by then every other member that can write the timeline has taken it over.
int takeover_by_others(const Observation& seen) {
  return alone(seen) ? 0 : static_cast<int>(seen.members.size()) + 2 * kTakeoverIntervals;
}

// Without a quorum, only a timeline that it has just left shows that this member is not stale.
bool may_create(const std::optional<Parent>& left, const Observation& seen) {
  return (seen.search->current && seen.position.current) || (seen.demand == Demand::kStop && left);
}

// The name that a new timeline must sort after.
std::string latest_name(const std::optional<Parent>& left, const SearchResult& search) {
  return std::max(left.value_or(search.previous).timeline, search.claim);
}

}  // namespace

std::optional<SearchScope> WriterElection::due_search(base::MonotonicTime now,
                                                      Demand demand) const {
  if (const Tip* current = tip()) {
    if (now < next_search_ && demand != Demand::kStop) return std::nullopt;
    const bool last_chance = demand == Demand::kStop && !current->confirmed;
    return SearchScope{current->timeline, abandoned_, "",
                       last_chance ? std::optional(current->timeline) : std::nullopt};
  }
  const auto* claiming = std::get_if<Claiming>(&state_);
  const std::optional<Parent>& left = claiming ? claiming->left : std::get<Searching>(state_).left;
  return SearchScope{"", abandoned_, claiming ? claiming->timeline : "",
                     left ? left->timeline : ""};
}

bool WriterElection::is_late(const Head& head, Match match) const {
  if (match == Match::kDifferent || KEELSON_INJECTED(config_.bug == InjectedBug::kLateHeadTrusted))
    return false;
  const Head& known = tip()->head;
  if (head.revision != known.revision) return head.revision < known.revision;
  return head.auth != known.auth && head.auth_index < known.auth_index;
}

Action WriterElection::decide(const Observation& seen) {
  if (seen.went_back) {
    if (tip() == nullptr || KEELSON_INJECTED(config_.bug == InjectedBug::kHistoryIgnored))
      return {Action::kObserve};
    return leave(seen, absl::AbortedError("the database was replaced by an earlier state"), 0);
  }
  KEELSON_CHECK(seen.search || tip() != nullptr, "the observation has the search that was due");
  if (!started_) started_ = seen.now;
  if (!waiting_since_) waiting_since_ = seen.now;
  if (seen.search) {
    claims_.try_emplace(seen.search->claim, seen.now);
    // A member that is behind cannot recognize a newer timeline, so it keeps looking.
    next_search_ = seen.now + intervals(seen.search->current ? kSearchIntervals : 0);
  }
  Action action = std::visit([&](auto& state) { return step(state, seen); }, state_);
  if (action.ends_step() && seen.leader != MemberId()) last_leader_ = seen.leader;
  return action;
}

Action WriterElection::step(Searching& state, const Observation& seen) {
  const SearchResult& search = *seen.search;
  // It may be this store's timeline, behind a bucket policy that is being changed.
  if (!search.denied.ok() && !(search.found && search.found->confirmed) &&
      seen.now - *started_ < intervals(kUndecidedIntervals))
    return {Action::kRefuse, "", search.denied};
  if (search.found) return join(seen);
  if (!may_create(state.left, seen)) {
    waiting_since_.reset();  // the time of an election must not count against the new leader
    return no_quorum(seen);
  }
  const bool undecided = search.undecided && !state.left;
  const base::Duration to_decide = intervals(undecided && !alone(seen) ? kUndecidedIntervals : 0);
  base::Duration delay = intervals(rank(seen) * kCreateIntervals) + to_decide;
  if (seen.demand == Demand::kBackup) delay = std::min<base::Duration>(to_decide, kMaxRequestWait);
  if (seen.demand == Demand::kStop && (state.left || (seen.has_changes && !undecided))) delay = {};
  if (waited(seen) < delay) return {Action::kWait};
  if (contested(seen)) return {Action::kRetry};
  return {Action::kClaim, latest_name(state.left, search)};
}

void WriterElection::on_claimed(const std::string& timeline) {
  KEELSON_CHECK(std::holds_alternative<Searching>(state_), "it follows kClaim or kCreate");
  claims_[timeline].reset();  // should it be left behind
  state_ = Claiming{std::get<Searching>(state_).left, timeline};
}

Action WriterElection::step(Claiming& state, const Observation& seen) {
  const SearchResult& search = *seen.search;
  const bool newest = state.timeline > latest_name(state.left, search) ||
                      KEELSON_INJECTED(config_.bug == InjectedBug::kClaimsIgnored);
  const bool wins = newest && !search.found && may_create(state.left, seen);
  // An older claim will be withdrawn, or else it came first and is becoming a timeline.
  if (wins && contested(seen)) return {Action::kRetry};
  Action action{wins ? Action::kCreate : Action::kWithdraw,
                state.timeline,
                {},
                state.left.value_or(search.previous)};
  if (search.undecided && !state.left) {
    action.reason = absl::DataLossError(
        "cannot continue the previous backup timeline, because its last revision is "
        "compacted; the revisions in between cannot be restored");
  }
  state_ = Searching{state.left};
  return action;
}

std::optional<Action> WriterElection::check_timeline(Tip& tip, const Observation& seen) {
  if (seen.search && seen.search->found) return join(seen);
  if (!seen.head.ok()) {
    claims_[tip.timeline].reset();  // without its head it looks like a claim
    return leave(seen,
                 absl::DataLossError(base::error_text(seen.head.status()) +
                                     "; check that the destination is still mounted"),
                 tip.head.revision);
  }
  if (seen.match == Match::kDifferent &&
      !KEELSON_INJECTED(config_.bug == InjectedBug::kHistoryIgnored)) {
    return leave(
        seen,
        absl::AbortedError("it holds a different history, so this store or its writer is a copy"),
        0);
  }
  if (seen.head->time != tip.head.time) tip.time_seen = seen.position.monotonic;
  tip.head = *seen.head;
  tip.confirmed = seen.confirmed || KEELSON_INJECTED(config_.bug == InjectedBug::kCopyConfirmed);
  return std::nullopt;
}

Action WriterElection::step(Writing& state, const Observation& seen) {
  // A restore would take two timelines of one parent for those of two stores.
  const auto parent = [](const Tip& tip) { return tip.head.parent.value_or(Parent()).timeline; };
  if (seen.search && seen.search->found && parent(*seen.search->found) == parent(state.tip)) {
    next_search_ = seen.now;
    return {Action::kMerge};
  }
  if (std::optional<Action> left = check_timeline(state.tip, seen)) return *std::move(left);
  if (state.tip.head.writer_id != config_.writer_id &&
      !KEELSON_INJECTED(config_.bug == InjectedBug::kWriterStays)) {
    become(Following{std::move(state.tip), Following::kRunning});
    return {Action::kObserve};
  }
  if (seen.demand == Demand::kBackup && !seen.position.current) return no_quorum(seen);
  return {dated_ahead(seen) ? Action::kRelease : Action::kAdvance};
}

void WriterElection::on_written(Tip tip) {
  if (tip.head.writer_id == config_.writer_id) {
    become(Writing{std::move(tip)});
  } else if (writing()) {
    become(Following{std::move(tip)});
  }
}

Action WriterElection::step(Following& state, const Observation& seen) {
  const Head before = state.tip.head;
  if (std::optional<Action> left = check_timeline(state.tip, seen)) return *std::move(left);
  const Head& head = state.tip.head;
  if (head.heartbeats != before.heartbeats || head.revision != before.revision ||
      head.writer_id != before.writer_id) {
    waiting_since_ = seen.now;
    state.writer = Following::kRunning;
  }
  if (head.revision >= state.owed) {
    state.owed = seen.position.revision;
    state.missed = 0;
  } else if (head.heartbeats > before.heartbeats && ++state.missed == kMissedHeartbeats) {
    return abandon(
        seen, "its writer is running but lacks this member's changes, so one of them is a copy");
  }
  if (seen.demand == Demand::kBackup && !seen.position.current) return no_quorum(seen);
  // This member has created the timeline, or a write that failed has taken effect.
  if (head.writer_id == config_.writer_id && !dated_ahead(seen)) return take_over(seen);
  return seen.demand == Demand::kStop ? save_last_changes(state, seen) : watch_writer(state, seen);
}

Action WriterElection::watch_writer(const Following& state, const Observation& seen) {
  const Tip& tip = state.tip;
  if (dated_ahead(seen)) {
    const std::string reason =
        "it is dated " + time_text(tip.head.latest_time()) + ", so a clock is or was wrong";
    // It may be this member's clock, so the others get time to continue the timeline.
    if (waited(seen) >= intervals(takeover_by_others(seen))) return abandon(seen, reason);
    return wait_or_refuse(seen, absl::FailedPreconditionError("cannot write timeline " +
                                                              tip.timeline + ": " + reason));
  }
  if (takeover_due(state, seen)) return take_over(seen);
  const bool running =
      state.writer == Following::kRunning && state.missed == 0 && waited(seen) <= intervals(1);
  const bool too_slow = !tip.confirmed && std::min(waited(seen), intervals(1)) > kMaxRequestWait;
  if (!running && !too_slow) return {Action::kWait};
  return wait_or_refuse(
      seen,
      absl::FailedPreconditionError(
          "timeline " + tip.timeline + " is being written by " + tip.head.writer_name +
          ", which is not known to be a peer of this member until it has archived a new write; ask "
          "that server for the backup, or give a copy of a store its own --backup-url"));
}

bool WriterElection::takeover_due(const Following& state, const Observation& seen) const {
  const Tip& tip = state.tip;
  const bool of_known_peer = seen.of_peer && tip.confirmed;
  // Without confirmation this starts a new timeline, so a peer gets time to continue the old one.
  const base::Duration for_peers = intervals(tip.confirmed ? 0 : takeover_by_others(seen));
  if (seen.demand == Demand::kBackup && (state.vacant() || of_known_peer))
    return waited(seen) >= std::min<base::Duration>(for_peers, kMaxRequestWait);
  const bool ahead = seen.position.revision > tip.head.revision;
  // Without a quorum, the last changes are still worth saving.
  if (!seen.position.current && !(ahead && tip.confirmed)) return false;
  // A member that was down or behind leaves it to one that has the changes and their times.
  const bool well_placed = !ahead || seen.has_next_time;
  const bool succeeded_writer = seen.leader == seen.self && last_leader_ == tip.head.writer_member;
  if (succeeded_writer && well_placed && of_known_peer) return true;
  int delay = rank(seen) + (state.vacant() ? 0 : kTakeoverIntervals);
  if (KEELSON_INJECTED(config_.bug == InjectedBug::kNoTakeoverDelay)) delay = rank(seen);
  if (!alone(seen) && !well_placed) delay += 2 * kTakeoverIntervals;
  return waited(seen) >= intervals(delay) + for_peers;
}

Action WriterElection::take_over(const Observation& seen) {
  if (!tip()->confirmed)
    return abandon(seen, "this store was copied or moved, or has not written it since an upgrade");
  if (!seen.search) {
    next_search_ = seen.now;
    return {Action::kObserve};
  }
  // The owner of a newer claim may have searched before this timeline had a head.
  return {tip()->head.heartbeats == 0 && contested(seen) ? Action::kRetry : Action::kAdvance};
}

// This member may have acknowledged writes that no other will archive.
Action WriterElection::save_last_changes(const Following& state, const Observation& seen) {
  const Head& head = state.tip.head;
  if (seen.position.revision < head.revision || !seen.has_changes ||
      KEELSON_INJECTED(config_.bug == InjectedBug::kLastChangesDropped))
    return {Action::kWait};
  if (state.tip.confirmed && !dated_ahead(seen)) {
    if (state.vacant()) return take_over(seen);
    if (config_.shared || seen.of_peer || head.writer_member == seen.self)
      return {seen.has_next ? Action::kAppend : Action::kWait};
  }
  const bool peer_is_writing = seen.of_peer && !state.vacant() &&
                               state.writer == Following::kRunning &&
                               waited(seen) < intervals(kTakeoverIntervals);
  if (peer_is_writing) return {Action::kWait};
  return abandon(seen, "this member is stopping, and cannot add its last changes to it");
}

void WriterElection::become(State state) {
  state_ = std::move(state);
  waiting_since_.reset();
}

Action WriterElection::join(const Observation& seen) {
  const Tip& found = *seen.search->found;
  const bool old =
      seen.position.time - found.head.time > absl::FromChrono(intervals(kTakeoverIntervals + 1));
  become(Following{found, old ? Following::kGone : Following::kUnknown});
  return {Action::kJoined};
}

Action WriterElection::leave(const Observation& seen, absl::Status reason, Revision common) {
  const Head& head = tip()->head;
  const bool of_member =
      config_.has_leader && seen.of_peer &&
      std::ranges::count(seen.members, head.writer_name, &model::Member::name) > 0;
  // After an upgrade, any instance may be the first to start.
  const bool upgraded = config_.shared && head.created == absl::InfiniteFuture();
  const bool renamed = head.writer_name != config_.member_name && !of_member && !upgraded;
  Action action{Action::kLeft, tip()->timeline, std::move(reason)};
  become(Searching{Parent{action.timeline, 0, common, renamed && !tip()->confirmed}});
  return action;
}

Action WriterElection::abandon(const Observation& seen, const std::string& reason) {
  if (tip()->confirmed) abandoned_.insert(tip()->timeline);
  return leave(seen, absl::AbortedError(reason), tip()->head.revision);
}

const Tip* WriterElection::tip() const {
  if (const auto* following = std::get_if<Following>(&state_)) return &following->tip;
  return writing() ? &std::get<Writing>(state_).tip : nullptr;
}

bool WriterElection::contested(const Observation& seen) const {
  if (seen.search->claim.empty() || KEELSON_INJECTED(config_.bug == InjectedBug::kClaimsIgnored))
    return false;
  const std::optional<base::MonotonicTime> since = claims_.at(seen.search->claim);
  return since &&
         seen.now - *since < (seen.demand == Demand::kStop ? kClaimTimeoutAtStop : kClaimTimeout);
}

bool WriterElection::dated_ahead(const Observation& seen) const {
  return tip()->head.latest_time() > seen.position.time + kMaxClockSkew &&
         !KEELSON_INJECTED(config_.bug == InjectedBug::kFutureHeadExtended);
}

// With a very short interval, one slow request must not look like a dead writer.
base::Duration WriterElection::intervals(int count) const {
  return count * std::max<base::Duration>(config_.interval, std::chrono::seconds(1));
}

}  // namespace keelson::backup
