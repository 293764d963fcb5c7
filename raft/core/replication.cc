// Log replication: appends, heartbeats and the commit index.

#include <algorithm>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "raft/core/raft.h"

namespace keelson::core {

namespace {
std::string lost_entries_error(Index acknowledged, Index last) {
  return "this member acknowledged entries up to " + std::to_string(acknowledged.value()) +
         ", but its log ends at " + std::to_string(last.value()) +
         ": the disk lost synced data; remove the member and add it again with an empty data "
         "directory";
}

std::string divergence_error(Index index) {
  return "committed entry " + std::to_string(index.value()) +
         " conflicts with the leader's log: the members' histories have diverged, because members "
         "were set back to older copies or restored separately. This member has writes that the "
         "leader lacks: keep its data directory, and see \"Volume snapshots and stale copies\" in "
         "recovery.md";
}

// Whether a leader that has an entry at `position` lacks one that is committed here. That cannot
// happen unless a quorum has lost synced data (thesis 3.6).
bool contradicts_committed(const Log& log, Index commit, Position position) {
  if (position.index > commit) return false;
  if (const std::optional<Term> term = log.term(position.index)) return *term != position.term;
  // The entry is compacted, but terms never decrease along a log.
  return position.term > log.before().term;
}

// The response to `append` may vouch for its committed entries without appending them, so all of
// those are compared.
std::optional<Index> find_committed_conflict(const Log& log, Index commit, const Message& append) {
  if (contradicts_committed(log, commit, {append.index, append.log_term})) return append.index;
  for (const Entry& entry : append.entries) {
    if (entry.index > commit) break;
    if (contradicts_committed(log, commit, {entry.index, entry.term})) return entry.index;
  }
  return std::nullopt;
}

void reject_append(const Log& log, const Message& append, Message& response) {
  const Position hint = log.find_conflict_by_term(append.index, append.log_term);
  response.reject = true;
  response.index = append.index;
  response.reject_hint = hint.index;
  response.log_term = hint.term;
}

// Returns the last index of the leader's log that may match, given a follower's rejection. Thesis
// 3.5 backs up one entry at a time. Skipping whole terms on both sides takes only one round trip
// per term in which the logs differ.
Index match_hint(const Log& log, const Message& rejection) {
  if (rejection.log_term == Term()) return rejection.reject_hint;
  return log.find_conflict_by_term(rejection.reject_hint, rejection.log_term).index;
}
}  // namespace

void Raft::broadcast_heartbeat(Leader& leader) {
  const std::string context = leader.reads.context();
  for (auto& [id, peer] : leader.peers) {
    Message heartbeat = make_message(MessageType::kHeartbeat, id);
    // Beyond the match index, the follower's log may differ from the leader's, or end after a
    // crash.
    heartbeat.commit = std::min(peer.match(), commit_);
    if (KEELSON_INJECTED(has_bug(InjectedBug::kHeartbeatCommitsUnsaved)) && peer.match() != Index())
      heartbeat.commit = std::min(Index(peer.next().value() - 1), commit_);
    heartbeat.context = context;
    peer.sent_commit(heartbeat.commit);
    send(std::move(heartbeat));
  }
  leader.reads.mark_sent();
}

// Runs once per output, so that all entries proposed since the previous one are sent together.
void Raft::broadcast_append(Leader& leader) {
  for (auto& [id, peer] : leader.peers) {
    while (peer.should_send_append(log_.last().index, commit_) && maybe_send_append(id, peer)) {
    }
  }
}

// Returns false if the follower needs compacted entries, and either the driver will supply them or
// the follower has not been active recently.
bool Raft::maybe_send_append(MemberId to, Progress& peer) {
  if (log_.term(Index(peer.next().value() - 1))) {
    send(peer.make_append(to, log_, config_.append_bytes, commit_));
    return true;
  }
  if (peer.next_is_stored() || !peer.recently_active()) return false;
  peer.become_snapshot();
  send(make_message(MessageType::kSnapshot, to));
  return true;
}

Index quorum_match(const Raft& raft, Index own) {
  KEELSON_CHECK(raft.role() == Role::kLeader, "only a leader knows what the others have");
  return raft.members().quorum_value<Index>(
      [&](MemberId id) { return id == raft.config().self ? own : raft.progress(id)->match(); });
}

// Thesis 3.5 and 10.2.1: an entry is committed once a quorum has saved it, and the leader's disk
// counts like any other. Only entries of the current term commit by counting replicas (3.6.2).
void Raft::maybe_commit(Leader& leader) {
  const Index own_match =
      KEELSON_INJECTED(has_bug(InjectedBug::kUnsavedCounted)) ? log_.last().index : saved_;
  const Index quorum_index = quorum_match(*this, own_match);
  if (quorum_index <= commit_) return;
  if (log_.term(quorum_index) != term_ && !KEELSON_INJECTED(has_bug(InjectedBug::kOldTermCounted)))
    return;
  const bool first_in_term = commit_ < leader.term_start && quorum_index >= leader.term_start;
  commit_to(quorum_index);
  if (!first_in_term) return;
  for (ReadIndexRequest& read : std::exchange(leader.deferred_reads, {}))
    begin_read(leader, std::move(read));
}

void Raft::commit_to(Index index) {
  commit_ = std::max(commit_, index);
}

void Raft::handle_append(Message& message) {
  Message response = make_message(MessageType::kAppendResponse, message.from);
  const Index prev = message.index;
  if (deferred_snapshot_) return;  // the snapshot must be installed first
  if (const std::optional<Index> conflict = find_committed_conflict(log_, commit_, message))
    return fail(divergence_error(*conflict));
  // After a broken connection the leader repeats what this member has applied but not saved.
  const Index last = Index(prev.value() + message.entries.size());
  const bool adds = last > commit_ && prev >= log_.before().index;
  if (prev < commit_ && !adds && !KEELSON_INJECTED(has_bug(InjectedBug::kNewerEntriesCut))) {
    response.index = commit_;  // all logs match up to the commit index
  } else if (!log_.matches({prev, message.log_term})) {
    reject_append(log_, message, response);
  } else {
    // This needs no response. An older leader repeats such a probe after the next heartbeat.
    const bool only_commits = message.entries.empty() && std::min(message.commit, last) > commit_;
    append_from_leader(message);
    commit_to(KEELSON_INJECTED(has_bug(InjectedBug::kCommitUnchecked))
                  ? std::min(message.commit, log_.last().index)
                  : std::min(message.commit, last));
    if (only_commits) return;
    response.index = last;
  }
  if (KEELSON_INJECTED(has_bug(InjectedBug::kUnsavedAcknowledged)))
    return send(std::move(response));
  send_after_save(std::move(response));
}

// Thesis 3.5: a conflicting entry is removed with all that follow it. A matching entry causes no
// truncation, because the message may be a delayed one.
void Raft::append_from_leader(Message& message) {
  if (KEELSON_INJECTED(has_bug(InjectedBug::kNewerEntriesCut))) truncate_after(message.index);
  for (Entry& entry : message.entries) {
    if (log_.matches({entry.index, entry.term})) continue;
    truncate_after(Index(entry.index.value() - 1));
    append(std::move(entry));
  }
}

void Raft::truncate_after(Index last) {
  if (last >= log_.last().index) return;
  log_.truncate_after(last);
  ++truncations_;
  while (!conf_changes_.empty() && conf_changes_.back() > last) conf_changes_.pop_back();
  saved_ = std::min(saved_, last);
  saving_ = std::min(saving_, last);
}

// While acknowledgements wait for the disk, this ends the leader's probing, so that entries keep
// coming. If the term is not durable, an earlier leader could after a crash still replace entries
// beyond the durable commit index.
void Raft::repeat_acknowledgement() {
  Message response = make_message(MessageType::kAppendResponse, leader_);
  response.index = durable_commit(*this);
  send(std::move(response));
}

Index durable_commit(const Raft& raft) {
  const HardState& saved = raft.saved_state();
  return std::min(raft.saved_index(), saved.term == raft.term() ? raft.commit() : saved.commit);
}

void Raft::handle_append_response(const Message& message) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->peers.contains(message.from)) return;
  Progress& peer = leader->peers.at(message.from);
  peer.mark_active();
  if (message.reject) {
    peer.maybe_decrement(message.index, match_hint(log_, message));
    return;
  }
  // Index 0 only announces a term, and a follower cannot have more entries than were sent.
  if (message.index == Index() || message.index > log_.last().index) return;
  if (peer.maybe_update(message.index, log_.before().index.next())) maybe_commit(*leader);
  if (message.from == leader->transferee) maybe_send_timeout_now(*leader);
}

void Raft::handle_heartbeat(const Message& message) {
  if (message.commit > log_.last().index) {
    return fail(lost_entries_error(message.commit, log_.last().index));
  }
  commit_to(message.commit);
  Message response = make_message(MessageType::kHeartbeatResponse, message.from);
  response.context = message.context;
  response.reject = candidacy_ != Candidacy::kUsual;
  send(std::move(response));
}

void Raft::handle_heartbeat_response(const Message& message) {
  Leader* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->peers.contains(message.from)) return;
  Progress& peer = leader->peers.at(message.from);
  peer.mark_active();
  peer.on_heartbeat_response();
  peer.set_declines_leadership(message.reject);
  leader->reads.record_ack(message.from, message.context);
  release_confirmed_reads(*leader);
  // The earlier kTimeoutNow may have been lost.
  if (message.from == leader->transferee) maybe_send_timeout_now(*leader);
}

}  // namespace keelson::core
