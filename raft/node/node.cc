#include "raft/node/node.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "raft/core/quiet.h"

namespace keelson::node {

namespace {
constexpr base::MonotonicTime kForever{base::Duration::max()};

// Without PreVote, an election that times out ends its term, and with it the votes on their way.
base::Duration trial_timeout(const NodeOptions& options) {
  return options.raft.pre_vote ? options.request_timeout : options.election_timeout();
}

void add_ids(const std::vector<OwnBatch>& batches, std::vector<ProposalId>& ids) {
  for (const OwnBatch& batch : batches) {
    for (const Proposal& proposal : batch.proposals) ids.push_back(proposal.id);
  }
}
}  // namespace

Node::Node(const NodeOptions& options, core::RestoredState restored, NodeDependencies deps)
    : options_(options),
      deps_(deps),
      state_(restored.state),
      raft_(options.raft, std::move(restored), deps.random),
      now_(deps.clock.now()),
      last_tick_(now_),
      admission_({.held_append_bytes = options.kept_bytes, .resume_bytes = options.resume_bytes},
                 deps.storage),
      reads_(deps.random.next(), options.raft.injected_bug),
      trials_(trial_timeout(options), options.election_timeout()) {
  KEELSON_CHECK(options.raft.self != MemberId(), "a node needs a member ID");
  KEELSON_CHECK(options.tick > base::Duration::zero(), "the heartbeat interval must be positive");
}

bool Node::clients_wait_for_disk() const {
  return held_up_since_.has_value() || admission_.proposals_wait_for_disk();
}

bool Node::is_only_member() const {
  const core::Members& members = raft_.members();
  if (!leads() || !members.learners().empty()) return false;
  return members.sole_voter(raft_.config().self);
}

std::optional<base::MonotonicTime> Node::next_tick() const {
  if (stopped_) return std::nullopt;
  // The only member ticks just to find out when its disk has space again.
  if (is_only_member() && !disk_full()) return std::nullopt;
  return last_tick_ + options_.tick;
}

std::optional<base::MonotonicTime> Node::next_wakeup() const {
  const std::optional<base::MonotonicTime> tick = next_tick();
  return tick && postpones_tick_ ? *tick + options_.tick : tick;
}

void Node::process(Inputs& inputs) {
  now_ = deps_.clock.now();
  report_saved();
  run_postponed_tick();

  // Messages go first, so that a queued heartbeat resets the election timer before it expires.
  for (core::Message& message : inputs.messages) receive(message);
  inputs.messages.clear();
  run_due_tick();
  for (Task& task : inputs.tasks) std::move(task)();
  inputs.tasks.clear();
  for (ReadDone& read : inputs.reads) reads_.add(std::move(read), now_);
  inputs.reads.clear();
  release_held_inputs();
  propose_all(inputs.proposals);
  trials_.update(raft_, now_);

  // Output may end a wait: a save that is done at once, or a commit.
  do {
    drain_output();
  } while (release_held_inputs());

  if (suspended()) [[unlikely]] {
    raft_.step_down();
    drain_output();
    reads_.expire(kForever);
  }
  expire_requests();
  if (stopped_) return;
  if (admission_.proposals_wait() || raft_.waits_for_save()) deps_.storage.wake_when_saved();
  postpones_tick_ = core::is_quiet_follower(raft_) && !disk_full() && !admission_.proposals_wait();
}

void Node::stop() {
  stopped_ = true;
  add_ids(admission_.expire(kForever), failed_proposals_.unknown);
  proposals_.abandon_all(failed_proposals_);
  notify_failed_proposals();
  reads_.expire(kForever);
  trials_.finish(raft_, absl::UnavailableError("this member is stopping"));
  for (Transfer& each : std::exchange(transfers_, {}))
    std::move(each.done)(TransferResult::kTimeout);
}

void Node::fail(const absl::Status& cause) {
  KEELSON_CHECK(!cause.ok(), "a failure has a cause");
  stopped_ = true;
  proposals_.abandon_all(failed_proposals_);
  deps_.application.on_fatal_error(cause);
}

// --- Raft's output ---

void Node::drain_output() {
  do {
    reads_.maybe_send_request(raft_, now_);
  } while (handle_output());
  admission_.close_batch();
  batch_space_.release();
  notify_failed_proposals();
  if (stopped_) return;
  if (raft_.applied_index() == raft_.commit()) {
    held_up_since_.reset();
  } else if (!held_up_since_) {
    held_up_since_ = now_;
  }
  notify_leadership();
  complete_transfers();
  compact_log();
}

void Node::drain_large_batch() {
  const auto proposed_bytes = static_cast<uint64_t>(batch_space_.bytes());
  if (std::max(admission_.open_batch_bytes(), proposed_bytes) >= kMaxBatchBytes) drain_output();
}

// Handles one core::Output. Returns false if it was empty, or the node has stopped.
bool Node::handle_output() {
  if (stopped_) return false;
  core::Output output = raft_.output();
  if (!output.fatal_error.empty()) {
    fail(absl::DataLossError(output.fatal_error));
    return false;
  }
  bool had_work = false;
  if (!output.messages.empty()) {
    send(std::move(output.messages));
    had_work = true;
  }
  if (output.needs_save() || !output.messages_after_save.empty()) {
    save(output);
    if (stopped_) return false;
    had_work = true;
  }
  if (output.committed_from <= output.committed_to) {
    deliver_committed(output.committed_from, output.committed_to);
    had_work = true;
  }
  for (const core::ReadState& read : output.reads) {
    reads_.handle_response(read);
    had_work = true;
  }
  return had_work;
}

void Node::save(core::Output& output) {
  if (output.state) {
    KEELSON_CHECK(output.state->term >= state_.term, "the saved term never decreases");
    state_ = *output.state;
  }
  if (output.snapshot) {
    // Later entries may be committed too, but are not on the disk yet.
    const core::HardState state{state_.term, state_.vote, output.snapshot->index};
    const absl::Status installed = deps_.application.install(*output.snapshot, state);
    if (!installed.ok()) return fail(installed);
    if (!KEELSON_INJECTED(options_.raft.injected_bug == core::InjectedBug::kRetriedAfterSnapshot))
      proposals_.on_snapshot();
  }
  deps_.storage.save({std::move(output.entries), state_, output.sync, output.mark,
                      std::move(output.messages_after_save)});
  report_saved();
}

void Node::report_saved() {
  if (stopped_) return;
  if (const absl::Status failure = deps_.storage.failure(); !failure.ok()) return fail(failure);
  if (const auto mark = deps_.storage.take_saved()) raft_.report_saved(*mark);
}

void Node::send(std::vector<core::Message> messages) {
  for (core::Message& message : messages) {
    if (message.type == core::MessageType::kSnapshot)
      deps_.application.on_snapshot_needed(std::exchange(message, {}));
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
  retry_lost_proposals(raft_.log().at(to).term);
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

// Lease renewals are such reads, and only a store that is told that it leads lets leases expire.
bool Node::serves_reads() const {
  KEELSON_CHECK(leads(), "only a leader confirms reads");
  // Its own first entry follows all that earlier leaders have committed.
  const bool has_delivered_own_entry = raft_.log().term(raft_.applied_index()) == raft_.term();
  if (!has_delivered_own_entry) return false;
  const base::Duration held_up_for = now_ - held_up_since_.value_or(now_);
  return held_up_for < options_.election_timeout();
}

void Node::notify_leadership() {
  const MemberId leader = leads() && !serves_reads() ? MemberId() : raft_.leader();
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
  // These are in no log. But clients take a refusal for the lack of a leader.
  const bool has_leader = raft_.leader() != MemberId();
  add_ids(admission_.expire(cutoff),
          has_leader ? failed_proposals_.unknown : failed_proposals_.refused);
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
  const Index replaceable =
      std::min({raft_.applied_index(), raft_.saved_index(), deps_.application.applied()});
  const uint64_t kept_entries = is_only_member() ? 0 : options_.kept_entries;
  size_t entries = log.size();
  uint64_t bytes = log.bytes();
  Index last = log.before().index;
  while (last < replaceable) {
    if (entries <= kept_entries && bytes <= options_.kept_bytes) break;
    last = last.next();
    bytes -= log.at(last).data.size();
    --entries;
  }
  if (last > log.before().index) raft_.compact_log(last);
  log_full_ = bytes > options_.kept_bytes;
}

}  // namespace keelson::node
