#include "raft/node/node.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"

namespace keelson::node {

namespace {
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

bool Node::clients_wait_for_disk() const {
  return held_up_since_ || (storage_behind_ && !(queued_.empty() && held_proposals_.empty()));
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
  report_saved();
  // Messages go first, so that a queued heartbeat resets the election timer before it expires.
  step_messages(inputs.messages);
  tick();
  for (Task& task : inputs.tasks) std::move(task)();
  inputs.tasks.clear();
  for (ReadDone& read : inputs.reads) reads_.add(std::move(read), now_);
  inputs.reads.clear();
  resume_waiting();
  propose_in_batches(inputs.proposals);
  drain_output();
  while (resume_waiting()) drain_output();
  if (suspended()) [[unlikely]] {
    raft_.step_down();
    drain_output();
    reads_.expire(kForever);
  }
  expire_requests();
  const bool proposals_wait = !queued_.empty() || !held_proposals_.empty();
  if (!failed_ && (proposals_wait || raft_.waits_for_save())) deps_.storage.wake_when_saved();
}

void Node::stop() {
  failed_ = true;
  for (; !queued_.empty(); pop_queued()) {
    for (const Proposal& proposal : *queued_.front().batch)
      failed_proposals_.unknown.push_back(proposal.id);
  }
  proposals_.abandon_all(failed_proposals_);
  notify_failed_proposals();
  reads_.expire(kForever);
  for (Transfer& each : std::exchange(transfers_, {}))
    std::move(each.done)(TransferResult::kTimeout);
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
  held_up_since_ = held_up_since_.value_or(now_);
  if (raft_.applied_index() == raft_.commit()) held_up_since_.reset();
  notify_leadership();
  complete_transfers();
  compact_log();
}

// Handles one core::Output. Returns false if there is nothing more to do.
bool Node::handle_output() {
  if (failed_) return false;
  core::Output output = raft_.output();
  if (!output.fatal_error.empty()) {
    fail(output.fatal_error);
    return false;
  }
  const bool saves = output.needs_save() || !output.messages_after_save.empty(),
             sends = !output.messages.empty();
  send(std::move(output.messages));
  if (saves) save(output);
  if (failed_) return false;
  const bool applies = output.committed_from <= output.committed_to;
  if (applies) deliver_committed(output.committed_from, output.committed_to);
  for (const core::ReadState& read : output.reads) reads_.handle_response(read);
  return saves || sends || applies || !output.reads.empty();
}

void Node::save(core::Output& output) {
  KEELSON_CHECK(!output.state || output.state->term >= state_.term,
                "the saved term never decreases");
  if (output.state) state_ = *output.state;
  if (output.snapshot) {
    // Later entries may be committed too, but are not on the disk yet.
    const core::HardState state{state_.term, state_.vote, output.snapshot->index};
    if (!deps_.application.install(*output.snapshot, state)) return fail("");
    if (!KEELSON_INJECTED(options_.raft.injected_bug == core::InjectedBug::kRetriedAfterSnapshot))
      proposals_.on_snapshot();
  }
  deps_.storage.save({std::move(output.entries), state_, output.sync, output.mark,
                      std::move(output.messages_after_save)});
  report_saved();
}

void Node::report_saved() {
  if (failed_) return;
  if (deps_.storage.failed()) return fail("");
  if (const auto mark = deps_.storage.take_saved()) raft_.report_saved(*mark);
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
  queue_lost_proposals(raft_.log().at(to).term);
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
  // Lease renewals wait for committed entries, so leases must not expire meanwhile.
  const bool overdue =
      now_ - held_up_since_.value_or(now_) >= options_.raft.election_ticks * options_.tick;
  if (leader == raft_.config().self &&
      (overdue || raft_.log().term(raft_.applied_index()) != raft_.term())) {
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
  // Clients take a refusal for the lack of a leader.
  auto& failed =
      raft_.leader() == MemberId() ? failed_proposals_.refused : failed_proposals_.unknown;
  while (!queued_.empty() && queued_.front().since < cutoff) {
    for (const Proposal& proposal : *queued_.front().batch) failed.push_back(proposal.id);
    pop_queued();
  }
  for (std::deque<HeldMessage>* held : {&held_appends_, &held_proposals_}) {
    while (!held->empty() && held->front().since < cutoff) held->pop_front();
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
  const Index applied =
      std::min({raft_.applied_index(), raft_.saved_index(), deps_.application.applied()});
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
  log_full_ = bytes > options_.kept_bytes;
}

void Node::fail(const std::string& reason) {
  failed_ = true;
  proposals_.abandon_all(failed_proposals_);
  deps_.application.on_fatal_error(reason);
}

}  // namespace keelson::node
