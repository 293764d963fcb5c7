#include "raft/core/raft.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "raft/core/invariants.h"

namespace keelson::core {

namespace {
// Higher than any real term or index, and low enough that incrementing cannot overflow.
constexpr uint64_t kMaxTermOrIndex = uint64_t{1} << 62;

bool consecutive(const Message& message) {
  Position last{message.index, message.log_term};
  for (const Entry& entry : message.entries) {
    if (entry.index != last.index.next() || entry.term < last.term) return false;
    last = {entry.index, entry.term};
  }
  return last.term <= message.term;
}

bool well_formed(const Message& message) {
  if (message.from == MemberId() || message.term.value() > kMaxTermOrIndex) return false;
  switch (message.type) {
    case MessageType::kAppend:
      return consecutive(message);
    case MessageType::kSnapshot:
      return message.snapshot && message.snapshot->index > Index() &&
             message.snapshot->index.value() <= kMaxTermOrIndex &&
             message.snapshot->term <= message.term && !message.snapshot->members.voters.empty();
    case MessageType::kReadIndex:
    case MessageType::kReadIndexResponse:
      return message.entries.size() == 1;
    default:
      return true;
  }
}

bool is_response(MessageType type) {
  return type == MessageType::kAppendResponse || type == MessageType::kVoteResponse ||
         type == MessageType::kHeartbeatResponse || type == MessageType::kReadIndexResponse ||
         type == MessageType::kPreVoteResponse;
}
}  // namespace

Raft::Raft(const Config& config, RestoredState restored, base::Random& random)
    : config_(config),
      random_(random),
      term_(restored.state.term),
      vote_(restored.state.vote),
      commit_(restored.state.commit),
      log_(restored.before),
      members_(std::move(restored.members)),
      applied_(restored.applied),
      prev_hard_state_(restored.state) {
  KEELSON_CHECK(config_.election_ticks > 1, "an election timeout needs more than one tick");
  for (Entry& entry : restored.entries) append(std::move(entry));
  // Invariant I5: a configuration change proves that the previous one committed, even if the
  // HardState that said so was lost. Otherwise this member could be elected by an obsolete quorum.
  if (conf_changes_.size() > 1)
    commit_ = std::max(commit_, conf_changes_[conf_changes_.size() - 2]);
  std::erase_if(conf_changes_, [&](Index change) { return change <= applied_; });
  // Entries of a new term may have reached the disk without their HardState.
  if (log_.last().term > term_) enter_term(log_.last().term);
  saved_ = saving_ = log_.last().index;
  saved_state_ = {restored.state.term, restored.state.vote, commit_};
  applying_ = applied_;
  KEELSON_CHECK(restored.before.index <= applied_ && applied_ <= commit_ && commit_ <= saved_,
                "the restored log is inconsistent with the restored state");
  become_follower(term_, MemberId());
}

Role Raft::role() const {
  if (std::holds_alternative<Leader>(role_)) return Role::kLeader;
  const Candidate* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr) return Role::kFollower;
  return candidate->pre_vote ? Role::kPreCandidate : Role::kCandidate;
}

void Raft::tick() {
  // The time of an election starts when this member's vote or request can leave.
  const bool vote_saved = saved_state_.term == term_ && saved_state_.vote == vote_;
  if (!vote_saved && leader_ == MemberId()) return;
  ++election_elapsed_;
  const bool save_overdue = saved_ < std::min(saving_, std::exchange(saving_at_tick_, saving_));
  if (Leader* leader = std::get_if<Leader>(&role_)) return tick_leader(*leader);
  if (election_elapsed_ >= randomized_election_timeout_) {
    // It could not ask for votes, and its new term would cut it off from the next leader.
    return save_overdue || !vote_saved ? become_follower(term_, MemberId()) : campaign();
  }
  if ((save_overdue || !vote_saved) && leader_ != MemberId()) repeat_acknowledgement();
}

void Raft::step(Message message) {
  if (message.to != config_.self || message.from == config_.self || !well_formed(message)) return;
  // A removed member may have a higher term, which must not disrupt the cluster.
  if (is_response(message.type) && !members_.contains(message.from)) return;
  if (message.type == MessageType::kPropose) return handle_proposal(message);
  if (message.type == MessageType::kReadIndex) return handle_read_index(message);
  if (message.term < term_) return handle_lower_term(message);
  if (message.term > term_ && !handle_higher_term(message)) return;
  dispatch(message);
}

// Thesis 3.3: a member that sees a higher term adopts it. Returns false to ignore the message.
bool Raft::handle_higher_term(const Message& message) {
  const bool pre_vote = message.type == MessageType::kPreVote;
  if (pre_vote || message.type == MessageType::kVote) {
    // Thesis 4.2.3: ignore vote requests while the current leader is active.
    const bool in_lease = leader_ != MemberId() && election_elapsed_ < config_.election_ticks;
    if (in_lease && message.context != kTransferContext) return false;
  }
  // Thesis 9.6: neither requesting nor being granted a pre-vote changes the term.
  if (pre_vote || (message.type == MessageType::kPreVoteResponse && !message.reject)) return true;
  become_follower(message.term, MemberId());
  return true;
}

// A stale leader must learn the current term in order to step down. A stale pre-candidate may have
// no other way to learn it.
void Raft::handle_lower_term(const Message& message) {
  using enum MessageType;
  const bool pre_vote = message.type == kPreVote;
  if (!pre_vote && message.type != kAppend && message.type != kHeartbeat) return;
  Message response = make_message(pre_vote ? kPreVoteResponse : kAppendResponse, message.from);
  response.reject = pre_vote;
  send_after_save(std::move(response));
}

// The message is of the current term, except for pre-vote messages, which may be of a later one.
void Raft::dispatch(Message& message) {
  switch (message.type) {
    case MessageType::kVote:
    case MessageType::kPreVote:
      return handle_vote_request(message);
    case MessageType::kVoteResponse:
    case MessageType::kPreVoteResponse:
      return handle_vote_response(message);
    case MessageType::kAppend:
      if (accept_leader(message.from)) handle_append(message);
      return;
    case MessageType::kHeartbeat:
      if (accept_leader(message.from)) handle_heartbeat(message);
      return;
    case MessageType::kSnapshot:
      if (accept_leader(message.from)) handle_snapshot(message);
      return;
    case MessageType::kAppendResponse:
      return handle_append_response(message);
    case MessageType::kHeartbeatResponse:
      return handle_heartbeat_response(message);
    case MessageType::kReadIndexResponse:
      return handle_read_index_response(message);
    case MessageType::kTimeoutNow:
      return handle_timeout_now(message);
    case MessageType::kNone:
    case MessageType::kPropose:
    case MessageType::kReadIndex:
      return;
  }
}

void Raft::send(Message message) {
  message.from = config_.self;
  const bool forwarded =
      message.type == MessageType::kPropose || message.type == MessageType::kReadIndex;
  if (!forwarded && message.term == Term()) message.term = term_;
  output_.messages.push_back(std::move(message));
}

void Raft::send_after_save(Message message) {
  message.from = config_.self;
  if (message.term == Term()) message.term = term_;
  append_or_merge(output_.messages_after_save, std::move(message));
}

void Raft::fail(std::string fatal_error) {
  if (output_.fatal_error.empty()) output_.fatal_error = std::move(fatal_error);
}

void Raft::report_saved(const SaveMark& mark) {
  // After a truncation, an older mark describes entries that a later save will replace.
  if (mark.truncations == truncations_ || KEELSON_INJECTED(has_bug(InjectedBug::kStaleSaveCounted)))
    saved_ = std::max(saved_, mark.last.index);
  saved_state_ = {mark.term, mark.vote, std::max(saved_state_.commit, mark.commit)};
  if (role() == Role::kCandidate && mark.term == term_ && mark.vote == config_.self) {
    record_vote(config_.self, true);
  }
  if (Leader* leader = std::get_if<Leader>(&role_)) maybe_commit(*leader);
}

bool Raft::waits_for_save() const {
  if (role() == Role::kCandidate || max_appliable_index() < commit_) return true;
  if (role() != Role::kLeader) return false;
  return quorum_match(*this, log_.last().index) > quorum_match(*this, saved_);
}

bool Raft::has_read_or_transfer() const {
  const Leader* leader = std::get_if<Leader>(&role_);
  return leader != nullptr && (!leader->reads.empty() || leader->transferee != MemberId());
}

void Raft::report_applied(Index index) {
  KEELSON_CHECK(index <= commit_, "an uncommitted entry was applied");
  applied_ = std::max(applied_, index);
  if (!conf_changes_.empty()) {
    std::erase_if(conf_changes_, [&](Index change) { return change <= applied_; });
  }
  if (deferred_snapshot_ && applied_ >= applying_) {
    step(*std::exchange(deferred_snapshot_, std::nullopt));
  }
}

void Raft::compact_log(Index index) {
  KEELSON_CHECK(index <= std::min(applied_, saved_), "cannot compact unapplied or unsaved entries");
  if (index > log_.before().index) log_.compact(index);
}

void Raft::append(Entry&& entry) {
  if (entry.type != EntryType::kNormal) conf_changes_.push_back(entry.index);
  log_.append(std::move(entry));
}

// Committed entries can be applied whether or not this member has saved them, but not before the
// snapshot that they follow. A configuration change needs a durable commit index (I17); otherwise,
// after a crash, the last member of a cluster could wait for one that was removed.
Index Raft::max_appliable_index() const {
  const Index snapshot = log_.before().index;
  if (saved_ < snapshot && !KEELSON_INJECTED(has_bug(InjectedBug::kAppliedBeforeInstall)))
    return snapshot;
  if (KEELSON_INJECTED(has_bug(InjectedBug::kUnsyncedChangeApplied))) return commit_;
  const auto unsynced = std::ranges::upper_bound(conf_changes_, saved_state_.commit);
  return unsynced == conf_changes_.end() ? commit_
                                         : std::min(commit_, Index(unsynced->value() - 1));
}

Output Raft::output() {
  if (Leader* leader = std::get_if<Leader>(&role_)) {
    if (leader->reads.has_unsent()) broadcast_heartbeat(*leader);
    broadcast_append(*leader);
  }
  Output out;
  std::swap(out, output_);
  const Position last = log_.last();
  if (saving_ < last.index) log_.copy(saving_.next(), UINT64_MAX, out.entries);
  saving_ = last.index;
  // A sole voter commits entries by saving them, so the same write can record their commit. That
  // stays true if it gains a second voter meanwhile, because every quorum of two includes it.
  HardState state{term_, vote_, std::max(commit_, prev_hard_state_.commit)};
  if (role() == Role::kLeader && members_.sole_voter(config_.self)) state.commit = last.index;
  if (KEELSON_INJECTED(has_bug(InjectedBug::kVoteForgotten))) state.vote = MemberId();
  out.sync |= !out.entries.empty() || out.snapshot || state.term != prev_hard_state_.term ||
              state.vote != prev_hard_state_.vote;
  if (state != prev_hard_state_) out.state = prev_hard_state_ = state;
  const auto unsynced = std::ranges::upper_bound(conf_changes_, saved_state_.commit);
  out.sync |= out.state && unsynced != conf_changes_.end() && *unsynced <= state.commit;
  out.mark = {last, term_, vote_, out.sync ? state.commit : Index(), truncations_};
  out.committed_from = applying_.next();
  applying_ = std::max(applying_, max_appliable_index());
  out.committed_to = applying_;
  // An injected bug is for the test's checkers to find.
  if (!KEELSON_INJECTED(config_.injected_bug != InjectedBug::kNone)) {
    const char* violation = violated_invariant(*this);
    KEELSON_CHECK(violation == nullptr, violation);
  }
  return out;
}

}  // namespace keelson::core
