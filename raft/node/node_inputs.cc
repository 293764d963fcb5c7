// What a node passes to Raft, and when: messages, ticks and proposals.

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "raft/node/node.h"

namespace keelson::node {

namespace {
// Input goes to the storage and the peers after about this many bytes.
constexpr uint64_t kMaxBatchBytes = uint64_t{4} << 20;
}  // namespace

// After compact_log(), the log exceeds kept_bytes only if none of its entries is applied and saved.
// Dropping appends then bounds the apply queue; the leader sends them again.
bool Node::apply_queue_full() const {
  return log_full_ && deps_.application.applied() < raft_.applied_index();
}

bool Node::can_propose(core::EntryType type) const {
  if (!raft_.accepts_proposals()) return false;
  if (raft_.role() != core::Role::kLeader) return true;
  // Raft would discard it while the previous change waits for this member's sync, although a faster
  // member may have reported that one as done.
  if (type != core::EntryType::kNormal && raft_.applied_index() < raft_.commit()) return false;
  const Index last = raft_.log().last().index;
  if (raft_.commit() == last) return true;
  // Uncommitted entries must not pile up while the followers' disks stall.
  if (log_full_) return false;
  // While the disks work on one batch, the next grows, which saves messages. A tick starts it
  // anyway.
  return unsaved_entries_ > 0 || raft_.saved_index() == last;
}

void Node::step_messages(std::vector<core::Message>& messages) {
  for (core::Message& message : messages) {
    const bool proposes = message.type == core::MessageType::kPropose;
    std::deque<HeldMessage>& held = proposes ? held_proposals_ : held_appends_;
    const bool in_order = proposes || message.type == core::MessageType::kAppend;
    const bool others_wait = (in_order && !held.empty()) || (proposes && !queued_.empty());
    if (!others_wait && try_step(message)) continue;
    const uint64_t before = held.empty() ? 0 : held.back().total_bytes;
    // The leader sends appends again, but nobody would repeat a proposal.
    if (!proposes && !held.empty() && before - held.front().total_bytes > options_.kept_bytes)
      continue;
    const uint64_t total = before + core::data_bytes(message.entries);
    held.push_back({std::move(message), now_, total});
  }
  messages.clear();
}

// Returns false if the message's entries have to wait.
bool Node::try_step(core::Message& message) {
  bool appends = message.type == core::MessageType::kAppend;
  if (failed_ || suspended() || (appends && apply_queue_full())) return true;
  if (message.type == core::MessageType::kPropose) {
    if (!message.entries.empty() && !can_propose(message.entries.front().type)) return false;
    appends = raft_.role() == core::Role::kLeader;
  }
  const size_t entries = appends ? message.entries.size() : 0;
  const Space space = reserve_space(entries, appends ? core::data_bytes(message.entries) : 0);
  // Without disk space, drop the message as if it were lost; the leader sends it again.
  if (space == Space::kFull) return true;
  if (space == Space::kNotYet && entries > 0) return false;
  raft_.step(std::move(message));
  if (unsaved_bytes_ >= kMaxBatchBytes) drain_output();
  return true;
}

// Returns whether anything could go on. The older proposal goes first, so that neither this
// member's clients nor those of the others starve.
bool Node::resume_waiting() {
  bool resumed = false;
  for (; !held_appends_.empty() && try_step(held_appends_.front().message); resumed = true)
    held_appends_.pop_front();
  for (; !queued_.empty() || !held_proposals_.empty(); resumed = true) {
    const bool own = held_proposals_.empty() ||
                     (!queued_.empty() && queued_.front().since < held_proposals_.front().since);
    if (!(own ? try_propose(queued_.front()) : try_step(held_proposals_.front().message))) break;
    own ? pop_queued() : held_proposals_.pop_front();
    if (unsaved_bytes_ >= kMaxBatchBytes) drain_output();
  }
  return resumed;
}

// After a pause, tick only once: peers may have sent messages meanwhile, which should be read
// before a timeout expires.
void Node::tick() {
  const base::Duration since = now_ - last_tick_;
  if (failed_ || since < options_.tick) return;
  last_tick_ = since < 2 * options_.tick ? last_tick_ + options_.tick : now_;
  if (needed_bytes_ && now_ >= full_until_ &&
      deps_.storage.reserve(unsaved_entries_ + 1, unsaved_bytes_ + *needed_bytes_) ==
          Space::kEnough) {
    needed_bytes_.reset();
  }
  // A tick may start an election, whose winner appends an entry.
  if (is_only_member() || reserve_space(1, 0) == Space::kFull) return;
  raft_.tick();
  if (advance_pending_) advance_initial_ticks();
}

void Node::advance_initial_ticks() {
  advance_pending_ = deps_.network != nullptr && raft_.role() == core::Role::kFollower &&
                     raft_.leader() == MemberId();
  if (!advance_pending_) return;
  size_t connected = 0;
  for (const MemberId voter : raft_.members().voters()) {
    if (voter == raft_.config().self || deps_.network->active_since(voter)) ++connected;
  }
  if (connected < raft_.members().quorum()) return;
  advance_pending_ = false;
  // As in etcd, two ticks are left out, so that an existing leader's heartbeat can arrive.
  for (uint32_t i = 2; i < options_.raft.election_ticks; ++i) raft_.tick();
}

Space Node::reserve_space(size_t entries, uint64_t bytes) {
  if (suspended()) return Space::kFull;
  const Space space = deps_.storage.reserve(unsaved_entries_ + entries, unsaved_bytes_ + bytes);
  if (bytes > 0) storage_behind_ = space == Space::kNotYet;
  if (space == Space::kFull) mark_disk_full(bytes);
  if (space != Space::kEnough) return space;
  unsaved_entries_ += entries;
  unsaved_bytes_ += bytes;
  return space;
}

void Node::mark_disk_full(uint64_t needed_bytes) {
  needed_bytes_ = std::max(needed_bytes, options_.resume_bytes);
}

void Node::no_space_for_snapshot() {
  mark_disk_full(0);
  full_until_ = now_ + 10 * options_.raft.election_ticks * options_.tick;
}

void Node::propose_in_batches(std::vector<Proposal>& proposals) {
  auto next = proposals.begin();
  while (next != proposals.end()) {
    auto end = next;
    for (uint64_t bytes = 0; end != proposals.end() && bytes < kMaxBatchBytes; ++end) {
      bytes += end->data.size();
    }
    propose_or_queue(std::make_shared<const std::vector<Proposal>>(std::make_move_iterator(next),
                                                                   std::make_move_iterator(end)));
    next = end;
    if (next != proposals.end()) drain_output();
  }
  proposals.clear();
}

void Node::propose(Proposal proposal) {
  std::vector<Proposal> one;
  one.push_back(std::move(proposal));
  propose_in_batches(one);
}

void Node::propose_or_queue(Batch batch) {
  QueuedBatch queued{std::move(batch), now_};
  for (const Proposal& proposal : *queued.batch) queued.bytes += proposal.data.size();
  // Proposals keep their order, but an empty entry changes nothing. It must be able to test the
  // followers' disks while a large proposal waits for room on the leader's.
  const bool is_next = queued.bytes == 0 || (queued_.empty() && held_proposals_.empty());
  if (is_next && try_propose(queued)) return;
  queued_bytes_ += queued.bytes;
  queued_.push_back(std::move(queued));
}

void Node::pop_queued() {
  queued_bytes_ -= queued_.front().bytes;
  queued_.pop_front();
}

void Node::queue_lost_proposals(Term term) {
  for (auto lost = proposals_.take_lost(term); !lost.empty(); lost.pop_back()) {
    const core::Entry& entry = lost.back().entry;
    auto batch = std::make_shared<std::vector<Proposal>>();
    batch->push_back({lost.back().id, entry.type, std::string(entry.data)});
    queued_bytes_ += entry.data.size();
    queued_.push_front({std::move(batch), lost.back().since, entry.data.size()});
  }
}

// Returns false if no leader can accept the batch now.
bool Node::try_propose(const QueuedBatch& queued) {
  const Batch& batch = queued.batch;
  KEELSON_CHECK(!batch->empty(), "a batch has at least one proposal");
  const Term only_in = batch->front().only_in;
  KEELSON_CHECK(only_in == Term() || batch->size() == 1, "a proposal for one term is not batched");
  const bool not_leader_in_term = raft_.role() != core::Role::kLeader || raft_.term() != only_in;
  if (only_in != Term() && not_leader_in_term) [[unlikely]] {
    failed_proposals_.refused.push_back(batch->front().id);
    return true;
  }
  const bool is_leader = raft_.role() == core::Role::kLeader;
  Space space = failed_ || suspended() ? Space::kFull : Space::kEnough;
  if (space == Space::kEnough && !can_propose(batch->front().type)) return false;
  if (space == Space::kEnough && is_leader) space = reserve_space(batch->size(), queued.bytes);
  if (space == Space::kNotYet) return false;
  if (space == Space::kFull) {
    for (const Proposal& proposal : *batch) failed_proposals_.refused.push_back(proposal.id);
    return true;
  }
  std::vector<core::Entry> entries, sent;
  entries.reserve(batch->size());
  for (const Proposal& proposal : *batch)
    entries.push_back({Term(), Index(), proposal.type, proposal.data, false, batch});
  if (!is_leader) sent = entries;
  // A configuration change was checked against a cluster with this leader, so it is not repeated.
  const bool term_bound = !is_leader && batch->front().type == core::EntryType::kNormal &&
                          deps_.network != nullptr &&
                          deps_.network->accepts_term_bound(raft_.leader());
  const core::ProposeResult result = raft_.propose(std::move(entries), term_bound);
  Index index = result.first;
  for (size_t i = 0; i < batch->size(); ++i, index = index.next()) {
    const ProposalId id = (*batch)[i].id;
    if (id == 0) continue;
    if (is_leader) {
      proposals_.appended(index, raft_.term(), id);
    } else {
      proposals_.forwarded(
          {std::move(sent[i]), id, queued.since, term_bound ? raft_.term() : Term()});
    }
  }
  return true;
}

void Node::transfer_leadership(MemberId to, base::Done<TransferResult> done) {
  if (raft_.role() != core::Role::kLeader) return std::move(done)(TransferResult::kNotLeader);
  if (to == raft_.config().self) return std::move(done)(TransferResult::kDone);
  if (!raft_.transfer_leadership(to)) return std::move(done)(TransferResult::kNotVoter);
  transfers_.push_back({to, now_, std::move(done)});
}

}  // namespace keelson::node
