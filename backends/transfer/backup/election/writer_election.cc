#include "backends/transfer/backup/election/writer_election.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/status.h"
#include "backends/transfer/backup/election/cases.h"

namespace keelson::backup {

using election::Claiming;
using election::Following;
using election::Searching;
using election::Situation;
using election::Verdict;
using election::Writing;

namespace {

// In archive intervals, between searches for a newer timeline.
constexpr int kSearchIntervals = 12;
// A head that is older than this when a member joins has no writer: that would have been replaced.
constexpr int kGoneIntervals = 3;

constexpr char kWentBackText[] = "the database was replaced by an earlier state";
constexpr char kOtherHistoryText[] =
    "it holds a different history, so this store or its writer is a copy";
constexpr char kCopyText[] =
    "its writer is running but lacks this member's changes, so one of them is a copy";
constexpr char kUnconfirmedText[] =
    "this store was copied or moved, or has not written it since an upgrade";
constexpr char kStopText[] = "this member is stopping, and cannot add its last changes to it";

std::string dated_ahead_text(const Tip& tip) {
  return "it is dated " + time_text(tip.head.latest_time()) + ", so a clock is or was wrong";
}

absl::Status no_quorum_error() {
  return absl::UnavailableError(
      "this member cannot confirm that it has the latest data, because it has no leader or no "
      "database connection");
}

absl::Status dated_ahead_error(const Tip& tip) {
  return absl::FailedPreconditionError("cannot write timeline " + tip.timeline + ": " +
                                       dated_ahead_text(tip));
}

absl::Status foreign_writer_error(const Tip& tip) {
  return absl::FailedPreconditionError(
      "timeline " + tip.timeline + " is being written by " + tip.head.writer_name +
      ", which is not known to be a peer of this member until it has archived a new write; ask "
      "that server for the backup, or give a copy of a store its own --backup-url");
}

Action refuse(absl::Status reason) {
  KEELSON_CHECK(!reason.ok(), "a refusal fails the step");
  return {.kind = Action::kRefuse, .reason = std::move(reason)};
}

// Whether the observation has a head that continues the member's timeline.
bool head_is_usable(const Situation& now) {
  if (timeline_found(now)) return false;  // the head was not read
  if (head_lost(now)) return false;
  return !history_differs(now);
}

bool head_has_moved(const Head& before, const Head& after) {
  if (after.writer_id != before.writer_id) return true;
  return after.heartbeats != before.heartbeats || after.revision != before.revision;
}

}  // namespace

LateHead judge_late_head(const absl::Status& last_segment) {
  // Only the head went back, so it is the late write of a member that died or was paused (B9).
  if (last_segment.ok()) return LateHead::kIgnore;
  // The whole destination was set back, so the changes after its head have to be archived again.
  if (is_unreadable(last_segment)) return LateHead::kAccept;
  // The destination has failed, which shows neither.
  return LateHead::kFail;
}

StepStart WriterElection::begin_step(const StepRequest& request) {
  step_ = Step();
  step_.request = request;
  if (const Tip* current = tip()) {
    step_.timeline = current->timeline;
    step_.broken_at = std::max(current->head.broken_at, request.broken_at);
  }
  return election::choose_start({config_, memory_, step_.request});
}

StepEnd WriterElection::end_step(bool has_buffered_changes) const {
  return election::choose_end(
      {config_, memory_, step_.request, step_.held_up, has_buffered_changes});
}

void WriterElection::on_failure() {
  step_.held_up = false;
  // A failure of the destination may have held up the others too, so the wait for them restarts.
  memory_.waiting_since.reset();
}

std::optional<SearchScope> WriterElection::due_search(base::MonotonicTime now,
                                                      Demand demand) const {
  const Tip* current = tip();
  // Without a timeline, every decision rests on a search of them all.
  if (current == nullptr) {
    const auto* claiming = std::get_if<Claiming>(&memory_.state);
    return SearchScope{
        .after = "",
        .abandoned = memory_.abandoned,
        .own_claim = claiming != nullptr ? claiming->timeline : "",
        .unconfirmed_after = election::left_timeline(memory_).value_or(Parent()).timeline};
  }
  SearchScope newer{.after = current->timeline,
                    .abandoned = memory_.abandoned,
                    .own_claim = "",
                    .unconfirmed_after = std::nullopt};
  // The last changes belong in the newest timeline. A member that cannot write its own would start
  // another, so it also looks for an unconfirmed one that a peer writes.
  if (demand == Demand::kStop) {
    if (!current->confirmed) newer.unconfirmed_after = current->timeline;
    return newer;
  }
  // A search costs several requests, and newer timelines are rare.
  if (now < memory_.next_search) return std::nullopt;
  return newer;
}

bool WriterElection::is_late(const Head& head, Match match) const {
  KEELSON_CHECK(tip() != nullptr, "only a member with a timeline reads a head");
  if (KEELSON_INJECTED(config_.bug == InjectedBug::kLateHeadTrusted)) return false;
  // The revisions of two histories cannot be compared.
  if (match == Match::kDifferent) return false;
  const Head& known = tip()->head;
  if (head.revision != known.revision) return head.revision < known.revision;
  // Two members may have read the same users and roles at different indexes.
  if (head.auth == known.auth) return false;
  return head.auth_index < known.auth_index;
}

Action WriterElection::decide(const Observation& seen) {
  if (!seen.went_back) remember(seen);
  const election::Case& row = election::choose_case({config_, memory_, seen});
  Action action = carry_out(row.outcome, seen);
  action.case_name = row.name;
  check_action(action, seen);

  step_.held_up = action.kind == Action::kRetry;
  // Not earlier: a takeover takes two observations, and both must see the change of the leader.
  if (action.ends_step() && seen.leader != MemberId()) memory_.last_leader = seen.leader;
  return action;
}

void WriterElection::remember(const Observation& seen) {
  KEELSON_CHECK(seen.search || tip() != nullptr, "the observation has the search that was due");
  if (!memory_.started) memory_.started = seen.now;
  if (!memory_.waiting_since) memory_.waiting_since = seen.now;
  if (seen.search) {
    memory_.claims.try_emplace(seen.search->claim, seen.now);
    // A member that is behind cannot recognize a newer timeline, so it keeps looking.
    const int pause = seen.search->current ? kSearchIntervals : 0;
    memory_.next_search = seen.now + intervals(config_, pause);
  }
  if (!head_is_usable({config_, memory_, seen})) return;
  if (auto* following = std::get_if<Following>(&memory_.state)) {
    remember_progress(*following, seen);
    remember_head(following->tip, seen);
  }
  if (auto* writer = std::get_if<Writing>(&memory_.state)) remember_head(writer->tip, seen);
}

// REQUIRES: `state` still has the previous head.
void WriterElection::remember_progress(Following& state, const Observation& seen) {
  const Head& before = state.tip.head;
  const Head& head = *seen.head;
  if (head_has_moved(before, head)) {
    memory_.waiting_since = seen.now;
    state.writer = Following::Writer::kRunning;
  }
  if (head.revision >= state.owed) {
    state.owed = seen.position.revision;
    state.missed = 0;
  } else if (head.heartbeats > before.heartbeats) {
    ++state.missed;
  }
}

void WriterElection::remember_head(Tip& tip, const Observation& seen) const {
  if (seen.head->time != tip.head.time) tip.time_seen = seen.position.monotonic;
  tip.head = *seen.head;
  if (tip.timeline == step_.timeline)
    tip.head.broken_at = std::max(tip.head.broken_at, step_.broken_at);
  tip.confirmed = seen.confirmed;
  if (KEELSON_INJECTED(config_.bug == InjectedBug::kCopyConfirmed)) tip.confirmed = true;
}

Action WriterElection::carry_out(Verdict verdict, const Observation& seen) {
  KEELSON_CHECK(verdict != Verdict::kTakeOver, "the table of takeovers has been consulted");
  const Situation now{config_, memory_, seen};
  switch (verdict) {
    case Verdict::kWait:
    case Verdict::kTakeOver:
      break;
    case Verdict::kWaitForClaim:
      return {Action::kRetry};
    case Verdict::kWaitForQuorum:
      memory_.waiting_since.reset();
      break;
    case Verdict::kObserveAgain:
      return {Action::kObserve};
    case Verdict::kSearchFirst:
      memory_.next_search = seen.now;
      return {Action::kObserve};
    case Verdict::kRefuseDenied:
      return refuse(now.search().denied);
    case Verdict::kRefuseNoQuorum:
      return refuse(no_quorum_error());
    case Verdict::kRefuseDatedAhead:
      return refuse(dated_ahead_error(now.tip()));
    case Verdict::kRefuseForeignWriter:
      return refuse(foreign_writer_error(now.tip()));
    case Verdict::kJoin:
      return join(seen);
    case Verdict::kClaim:
      return {Action::kClaim, latest_name(now)};
    case Verdict::kWithdraw:
      return withdraw();
    case Verdict::kCreate:
      return create(seen);
    case Verdict::kAdvance:
      return {Action::kAdvance};
    case Verdict::kAppend:
      return {Action::kAppend};
    case Verdict::kRelease:
      return {Action::kRelease};
    case Verdict::kMerge:
      memory_.next_search = seen.now;  // to find that timeline again, and join it as a follower
      return {Action::kMerge};
    case Verdict::kStandDown:
      return stand_down();
    case Verdict::kLeaveWentBack:
      return leave(seen, absl::AbortedError(kWentBackText), /*common=*/0);
    case Verdict::kLeaveHeadLost:
      return leave_lost_head(seen);
    case Verdict::kLeaveOtherHistory:
      return leave(seen, absl::AbortedError(kOtherHistoryText), /*common=*/0);
    case Verdict::kAbandonCopy:
      return abandon(seen, kCopyText);
    case Verdict::kAbandonDatedAhead:
      return abandon(seen, dated_ahead_text(now.tip()));
    case Verdict::kAbandonUnconfirmed:
      return abandon(seen, kUnconfirmedText);
    case Verdict::kAbandonAtStop:
      return abandon(seen, kStopText);
  }
  return {Action::kWait};
}

// What no row may do, whatever the order of the tables.
void WriterElection::check_action(const Action& action, const Observation& seen) const {
  const Situation now{config_, memory_, seen};
  const bool extends = action.kind == Action::kAdvance || action.kind == Action::kAppend;
  if (extends) {
    KEELSON_CHECK(!history_differs(now), "B1: a member extends only its own history");
    KEELSON_CHECK(!unconfirmed(now), "B2: a member extends only a confirmed timeline");
    KEELSON_CHECK(!timeline_found(now), "B3: a member extends only the newest timeline");
    KEELSON_CHECK(!dated_ahead(now), "B6: a member extends no timeline that is dated ahead");
  }
  const bool takes_over = action.kind == Action::kAdvance && !writing();
  if (takes_over) KEELSON_CHECK(!search_omitted(now), "B3: a takeover follows a search");
  if (action.kind == Action::kCreate) {
    KEELSON_CHECK(!timeline_found(now), "B3: no timeline is created beside one that was found");
    KEELSON_CHECK(!claim_pending(now), "B3: no timeline is created beside a pending claim");
  }
}

void WriterElection::on_claimed(const std::string& timeline) {
  KEELSON_CHECK(std::holds_alternative<Searching>(memory_.state), "it follows kClaim or kCreate");
  memory_.claims[timeline].reset();  // should it be left behind, this member need not wait for it
  memory_.state = Claiming{election::left_timeline(memory_), timeline};
}

// Even the creator becomes the writer only by a takeover, and so after another search (B3).
void WriterElection::on_created(Tip tip) {
  KEELSON_CHECK(std::holds_alternative<Searching>(memory_.state), "it follows kCreate");
  become(Following{std::move(tip)});
}

void WriterElection::on_written(Tip tip) {
  if (tip.head.writer_id == config_.writer_id) {
    become(Writing{std::move(tip)});
  } else if (writing()) {
    become(Following{std::move(tip)});  // it has released the timeline
  }
  // Otherwise a takeover has failed before its first head, and the member still follows.
}

const Tip* WriterElection::own_timeline() const {
  const Tip* current = tip();
  if (current == nullptr) return nullptr;
  return current->confirmed ? current : nullptr;
}

void WriterElection::become(election::State state) {
  memory_.state = std::move(state);
  memory_.waiting_since.reset();
}

Action WriterElection::join(const Observation& seen) {
  KEELSON_CHECK(timeline_found(Situation{config_, memory_, seen}),
                "a member joins what a search found");
  const Tip& found = *seen.search->found;
  const absl::Duration age = seen.position.time - found.head.time;
  const bool gone = age > absl::FromChrono(intervals(config_, kGoneIntervals));
  become(Following{found, gone ? Following::Writer::kGone : Following::Writer::kUnknown});
  return {Action::kJoined};
}

// Not by become(): the member has served its delay, and need not do so again for another claim.
Action WriterElection::withdraw() {
  KEELSON_CHECK(std::holds_alternative<Claiming>(memory_.state), "there is a claim to withdraw");
  const Claiming claim = std::get<Claiming>(memory_.state);
  memory_.state = Searching{claim.left};
  return {Action::kWithdraw, claim.timeline};
}

// The member is Searching until it reports what has become of the head.
Action WriterElection::create(const Observation& seen) {
  const Situation now{config_, memory_, seen};
  const Claiming& claim = now.claiming();
  Action action{
      .kind = Action::kCreate, .timeline = claim.timeline, .parent = parent_of_new_timeline(now)};
  if (timeline_undecided(now)) {
    action.reason = absl::DataLossError(
        "cannot continue the previous backup timeline, because its last revision is "
        "compacted; the revisions in between cannot be restored");
  }
  memory_.state = Searching{claim.left};
  return action;
}

Action WriterElection::stand_down() {
  KEELSON_CHECK(writing(), "only the writer stands down");
  become(Following{*tip(), Following::Writer::kRunning});
  return {Action::kObserve};
}

Action WriterElection::leave_lost_head(const Observation& seen) {
  memory_.claims[tip()->timeline].reset();  // without its head it looks like a claim
  const std::string reason =
      base::error_text(seen.head.status()) + "; check that the destination is still mounted";
  return leave(seen, absl::DataLossError(reason), tip()->head.revision);
}

Action WriterElection::leave(const Observation& seen, absl::Status reason, Revision common) {
  KEELSON_CHECK(tip() != nullptr, "there is a timeline to leave");
  const Parent left{
      .timeline = tip()->timeline, .revision = common, .renamed = is_renamed_copy(seen)};
  become(Searching{left});
  return {Action::kLeft, left.timeline, std::move(reason)};
}

Action WriterElection::abandon(const Observation& seen, const std::string& reason) {
  KEELSON_CHECK(tip() != nullptr, "there is a timeline to abandon");
  // An unconfirmed one may yet prove to be this store's.
  if (tip()->confirmed) memory_.abandoned.insert(tip()->timeline);
  return leave(seen, absl::AbortedError(reason), tip()->head.revision);
}

// See Parent::renamed.
bool WriterElection::is_renamed_copy(const Observation& seen) const {
  const Head& head = tip()->head;
  if (tip()->confirmed) return false;
  if (head.writer_name == config_.member_name) return false;
  // After an upgrade of an SQL store, any instance may be the first to start.
  const bool of_old_release = head.created == absl::InfiniteFuture();
  if (config_.shared && of_old_release) return false;
  // In a Raft cluster, the other name may be that of a present member.
  const bool of_raft_peer = config_.has_leader && seen.of_peer;
  if (!of_raft_peer) return true;
  return std::ranges::count(seen.members, head.writer_name, &model::Member::name) == 0;
}

}  // namespace keelson::backup
