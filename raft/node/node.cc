#include "raft/node/node.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"

namespace keelson::node {

namespace {
// Input is saved after about this many bytes. Much more may queue up while the disk is slow, and it
// should not be copied all at once.
constexpr uint64_t kMaxBatchBytes = uint64_t{4} << 20;
constexpr base::MonotonicTime kForever{base::Duration::max()};
}  // namespace

Node::Node(const NodeOptions& options, core::RestoredState restored, NodeDependencies deps)
    : options_(options),
      deps_(deps),
      state_(restored.state),
      raft_(options.raft, std::move(restored), deps.random),
      now_(deps.clock.now()),
      last_tick_(now_),
      reads_(deps.random.next(), options.raft.injected_bug) {
  KEELSON_CHECK(options.raft.self != MemberId(), "a node needs a member ID");
  KEELSON_CHECK(options.tick > base::Duration::zero(), "the heartbeat interval must be positive");
}

bool Node::suspended() const {
  return disk_full() && !raft_.members().sole_voter(raft_.config().self) &&
         !KEELSON_INJECTED(options_.raft.injected_bug == core::InjectedBug::kFullDiskIgnored);
}

bool Node::is_only_member() const {
  const core::Members& members = raft_.members();
  return raft_.role() == core::Role::kLeader && members.learners().empty() &&
         members.sole_voter(raft_.config().self);
}

std::optional<base::MonotonicTime> Node::next_wakeup() const {
  if (failed_ || (is_only_member() && !disk_full())) return std::nullopt;
  return last_tick_ + options_.tick;
}

void Node::process(Inputs& inputs) {
  now_ = deps_.clock.now();
  // Messages go first, so that a queued heartbeat resets the election timer before it expires.
  step_messages(inputs.messages);
  tick();
  for (Task& task : inputs.tasks) std::move(task)();
  inputs.tasks.clear();
  for (ReadDone& read : inputs.reads) reads_.add(std::move(read), now_);
  inputs.reads.clear();
  propose_queued();
  propose_in_batches(inputs.proposals);
  drain_output();
  if (suspended()) [[unlikely]] {
    raft_.step_down();
    drain_output();
    reads_.expire(kForever);
  }
  expire_requests();
}

void Node::stop() {
  failed_ = true;
  for (const QueuedBatch& queued : std::exchange(queued_, {})) {
    for (const Proposal& proposal : *queued.batch) failed_proposals_.unknown.push_back(proposal.id);
  }
  proposals_.abandon_all(failed_proposals_);
  notify_failed_proposals();
  reads_.expire(kForever);
  for (Transfer& each : std::exchange(transfers_, {}))
    std::move(each.done)(TransferResult::kTimeout);
}

// --- Inputs ---

void Node::step_messages(std::vector<core::Message>& messages) {
  // After compact_log(), the log exceeds kept_bytes only if none of its entries is applied.
  // Dropping appends then bounds the apply queue; the leader sends them again.
  const auto apply_queue_full = [this] {
    return raft_.log().bytes() > options_.kept_bytes &&
           deps_.application.applied() < raft_.applied_index();
  };
  bool drop_appends = apply_queue_full();
  for (core::Message& message : messages) {
    if (drop_appends && message.type == core::MessageType::kAppend) continue;
    uint64_t bytes = 0;
    for (const core::Entry& entry : message.entries) bytes += entry.data.size();
    // Without disk space, drop the message as if it were lost; the leader sends it again.
    const bool appends =
        message.type == core::MessageType::kAppend || message.type == core::MessageType::kPropose;
    if (failed_ || !reserve_space(appends ? message.entries.size() : 0, appends ? bytes : 0))
      continue;
    raft_.step(std::move(message));
    if (unsaved_bytes_ < kMaxBatchBytes) continue;
    drain_output();
    drop_appends = apply_queue_full();
  }
  messages.clear();
}

// After a pause, tick only once: peers may have sent messages meanwhile, which should be read
// before a timeout expires.
void Node::tick() {
  const base::Duration since = now_ - last_tick_;
  if (failed_ || since < options_.tick) return;
  last_tick_ = since < 2 * options_.tick ? last_tick_ + options_.tick : now_;
  if (needed_bytes_ && now_ >= full_until_ && deps_.storage.has_space(1, *needed_bytes_)) {
    needed_bytes_.reset();
  }
  // A tick may start an election, whose winner appends an entry.
  if (is_only_member() || !reserve_space(1, 0)) return;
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

bool Node::reserve_space(size_t entries, uint64_t bytes) {
  if (suspended()) return false;
  if (!deps_.storage.has_space(unsaved_entries_ + entries, unsaved_bytes_ + bytes)) {
    mark_disk_full(bytes);
    return false;
  }
  unsaved_entries_ += entries;
  unsaved_bytes_ += bytes;
  return true;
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
  // Proposals keep their order.
  if (!queued_.empty() || !try_propose(batch)) queued_.push_back({std::move(batch), now_});
}

void Node::propose_queued() {
  size_t proposed = 0;
  while (proposed < queued_.size() && try_propose(queued_[proposed].batch)) ++proposed;
  queued_.erase(queued_.begin(), queued_.begin() + static_cast<ptrdiff_t>(proposed));
}

// Returns false if no leader can accept the batch now.
bool Node::try_propose(const Batch& batch) {
  KEELSON_CHECK(!batch->empty(), "a batch has at least one proposal");
  const Term only_in = batch->front().only_in;
  KEELSON_CHECK(only_in == Term() || batch->size() == 1, "a proposal for one term is not batched");
  const bool not_leader_in_term = raft_.role() != core::Role::kLeader || raft_.term() != only_in;
  if (only_in != Term() && not_leader_in_term) [[unlikely]] {
    failed_proposals_.refused.push_back(batch->front().id);
    return true;
  }
  std::vector<core::Entry> entries;
  entries.reserve(batch->size());
  uint64_t bytes = 0;
  for (const Proposal& proposal : *batch) {
    core::Entry& entry = entries.emplace_back();
    entry.type = proposal.type;
    entry.data = proposal.data;
    entry.owner = batch;
    bytes += proposal.data.size();
  }
  const bool is_leader = raft_.role() == core::Role::kLeader;
  if (failed_ || suspended() || (is_leader && !reserve_space(batch->size(), bytes))) {
    for (const Proposal& proposal : *batch) failed_proposals_.refused.push_back(proposal.id);
    return true;
  }
  std::vector<core::Entry> sent;
  if (!is_leader) sent = entries;
  const core::ProposeResult result = raft_.propose(std::move(entries));
  if (result.outcome == core::ProposeResult::Outcome::kDropped) return false;
  Index index = result.first;
  for (size_t i = 0; i < batch->size(); ++i, index = index.next()) {
    const ProposalId id = (*batch)[i].id;
    if (id == 0) continue;
    if (is_leader) {
      proposals_.appended(index, raft_.term(), id);
    } else {
      proposals_.forwarded(std::move(sent[i]), id, now_);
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

// --- Raft's output ---

void Node::drain_output() {
  do {
    reads_.maybe_send_request(raft_, now_);
  } while (handle_output());
  unsaved_entries_ = 0;
  unsaved_bytes_ = 0;
  notify_failed_proposals();
  if (failed_) return;
  notify_leadership();
  complete_transfers();
  compact_log();
}

// Handles one core::Output. Its committed entries were saved earlier, so they are delivered before
// this save rather than waiting for it. Returns false if there is nothing more to do.
bool Node::handle_output() {
  if (failed_) return false;
  core::Output output = raft_.output();
  if (!output.fatal_error.empty()) {
    fail(output.fatal_error);
    return false;
  }
  const bool saves = output.needs_save(),
             sends = !output.messages.empty() || !output.messages_after_save.empty();
  send(std::move(output.messages));
  const bool applies = output.committed_from <= output.committed_to;
  if (applies) deliver_committed(output.committed_from, output.committed_to);
  for (const core::ReadState& read : output.reads) reads_.handle_response(read);
  if (saves && !save(output)) {
    fail("");
    return false;
  }
  send(std::move(output.messages_after_save));
  return saves || sends || applies || !output.reads.empty();
}

bool Node::save(core::Output& output) {
  KEELSON_CHECK(!output.state || output.state->term >= state_.term,
                "the saved term never decreases");
  if (output.state) state_ = *output.state;
  if (output.snapshot && !deps_.application.install(*output.snapshot, state_)) return false;
  if (!deps_.storage.save(output.entries, state_, output.sync)) return false;
  raft_.report_saved(output.mark);
  return true;
}

void Node::send(std::vector<core::Message> messages) {
  if (messages.empty()) return;
  for (core::Message& message : messages) {
    if (message.type == core::MessageType::kSnapshot) {
      deps_.application.on_snapshot_needed(std::exchange(message, {}));
    }
  }
  std::erase_if(messages, [](const core::Message& message) {
    return message.type == core::MessageType::kNone;
  });
  if (deps_.network != nullptr && !messages.empty()) deps_.network->send(std::move(messages));
}

void Node::deliver_committed(Index from, Index to) {
  KEELSON_CHECK(to <= raft_.commit(), "only committed entries are applied");
  KEELSON_CHECK(from > raft_.log().before().index, "entries are applied before they are compacted");
  committed_.clear();
  for (Index index = from; index <= to; index = index.next()) {
    const core::Entry& entry = raft_.log().at(index);
    if (entry.type != core::EntryType::kNormal) [[unlikely]]
      apply_conf_change(entry);
    ProposalId id = proposals_.committed(entry, failed_proposals_);
    // Raft replaces a configuration change with an empty entry if another one is pending.
    if (id != 0 && entry.data.empty()) [[unlikely]]
      failed_proposals_.refused.push_back(std::exchange(id, 0));
    committed_.push_back({&entry, id});
  }
  deps_.application.on_committed(committed_);
  raft_.report_applied(to);
}

void Node::apply_conf_change(const core::Entry& entry) {
  core::ConfChange change;
  const bool accepted = deps_.application.accept_conf_change(entry, change);
  raft_.apply_conf_change(accepted ? &change : nullptr);
}

// --- Notifications and cleanup ---

void Node::notify_failed_proposals() {
  if (failed_proposals_.empty()) return;
  std::erase(failed_proposals_.refused, 0);
  std::erase(failed_proposals_.unknown, 0);
  deps_.application.on_proposals_failed(std::exchange(failed_proposals_, {}));
}

void Node::notify_leadership() {
  MemberId leader = raft_.leader();
  if (leader == raft_.config().self && raft_.log().term(raft_.applied_index()) != raft_.term()) {
    leader = MemberId();
  }
  if (leader == notified_leader_ && raft_.term() == notified_term_) return;
  notified_leader_ = leader;
  notified_term_ = raft_.term();
  deps_.application.on_leadership(leader, notified_term_);
}

void Node::complete_transfers() {
  std::erase_if(transfers_, [this](Transfer& each) {
    const bool done = raft_.leader() == each.to;
    if (done) std::move(each.done)(TransferResult::kDone);
    return done;
  });
}

void Node::expire_requests() {
  if (now_.since_start < options_.request_timeout) return;
  const base::MonotonicTime cutoff{now_.since_start - options_.request_timeout};
  reads_.expire(cutoff);
  proposals_.expire(cutoff, failed_proposals_);
  while (!queued_.empty() && queued_.front().since < cutoff) {
    for (const Proposal& proposal : *queued_.front().batch)
      failed_proposals_.refused.push_back(proposal.id);
    queued_.erase(queued_.begin());
  }
  std::erase_if(transfers_, [&](Transfer& each) {
    const bool expired = each.since < cutoff;
    if (expired) std::move(each.done)(TransferResult::kTimeout);
    return expired;
  });
  notify_failed_proposals();
}

// Entries are kept until a snapshot could replace them, and longer if a follower may need them to
// catch up.
void Node::compact_log() {
  const core::Log& log = raft_.log();
  const Index applied = std::min(raft_.applied_index(), deps_.application.applied());
  const uint64_t kept = is_only_member() ? 0 : options_.kept_entries;
  size_t entries = log.size();
  uint64_t bytes = log.bytes();
  Index last = log.before().index;
  while (last < applied && (entries > kept || bytes > options_.kept_bytes)) {
    last = last.next();
    bytes -= log.at(last).data.size();
    --entries;
  }
  if (last > log.before().index) raft_.compact_log(last);
}

void Node::fail(const std::string& reason) {
  failed_ = true;
  proposals_.abandon_all(failed_proposals_);
  deps_.application.on_fatal_error(reason);
}

}  // namespace keelson::node
