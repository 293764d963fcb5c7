// Drives one member's Raft: feeds it inputs, then saves, sends and delivers its output.
//
//   admission.h         which inputs Raft gets now, which wait, and which are rejected
//   proposal_tracker.h  what has become of this member's proposals
//   read_index_queue.h  its linearizable reads
//   trial_requests.h    the trial elections that its leader has asked for
//
// It does not wait for saves (docs/decisions/0023-slow-disks.md). Entries for which the storage has
// no room yet wait up to the request timeout, while all other input is handled.
//
// A member whose disk is full is suspended until there is space: it steps down, ignores the other
// members and fails its requests. A sole voter has no successor, so it only rejects writes.
//
// This member's proposals reach Raft in the order of their arrival, also after a leader has lost
// some of them. One that was lost, or has waited for a tick, is not proposed if its client has
// given up.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/random.h"
#include "raft/core/raft.h"
#include "raft/node/admission.h"
#include "raft/node/inbox.h"
#include "raft/node/network.h"
#include "raft/node/proposal_tracker.h"
#include "raft/node/read_index_queue.h"
#include "raft/node/storage.h"
#include "raft/node/trial_requests.h"

namespace keelson::node {

struct Committed {
  const core::Entry* entry = nullptr;  // valid during the call
  ProposalId proposal = 0;
};

// The state machine's side of a node. Called on the node's thread; must not block for long.
class Application {
 public:
  virtual ~Application() = default;
  // Called before a configuration change is delivered. Returns true and sets `change` to accept it.
  // All members must make the same decision.
  virtual bool accept_conf_change(const core::Entry& entry, core::ConfChange& change) = 0;
  // Delivers consecutive committed entries.
  virtual void on_committed(std::span<const Committed> entries) = 0;
  virtual void on_proposals_failed(const FailedProposals& proposals) = 0;
  // False if nobody waits for the proposal any more.
  virtual bool is_awaited(ProposalId proposal) = 0;
  // `leader` is 0 while unknown. This member is reported as leader only while it can serve reads:
  // after all entries of earlier terms have been delivered, not while committed ones are held up
  // for long.
  virtual void on_leadership(MemberId leader, Term term) = 0;
  // The applied index: a snapshot can replace the entries up to it.
  virtual Index applied() = 0;
  // `message.to` needs a snapshot. Report the result with Node::report_snapshot().
  virtual void on_snapshot_needed(core::Message message) = 0;
  // Replaces the store's state with the data received for `snapshot`, and the saved HardState with
  // `state`. Both, and all earlier saves, are durable on return. An error is fatal.
  virtual absl::Status install(const core::Snapshot& snapshot, const core::HardState& state) = 0;
  // The node has stopped for good. `cause` is worded for the operator.
  virtual void on_fatal_error(const absl::Status& cause) = 0;
};

struct NodeOptions {
  core::Config raft;
  base::Duration tick = std::chrono::milliseconds(100);
  // Requests fail after this time. As in etcd, it is 5 s plus two election timeouts.
  base::Duration request_timeout = std::chrono::seconds(7);
  // Limits on the applied entries that are kept so that slow followers can catch up.
  uint64_t kept_entries = 5000;
  uint64_t kept_bytes = uint64_t{64} << 20;
  uint64_t resume_bytes = uint64_t{4} << 20;  // see Admission::Limits
  // Shortens the first election timeout, once a quorum is connected and no leader is known.
  bool initial_tick_advance = false;

  base::Duration election_timeout() const { return raft.election_ticks * tick; }
};

// All must outlive the node.
struct NodeDependencies {
  Storage& storage;
  Application& application;
  Network* network;  // null if there are no other members
  base::Clock& clock;
  base::Random& random;
};

enum class TransferResult : uint8_t { kDone, kNotLeader, kNotVoter, kTimeout };

// Use from one thread at a time.
class Node {
 public:
  Node(const NodeOptions& options, core::RestoredState restored, NodeDependencies deps);

  // Handles `inputs`, any tick that is due, and all resulting output. Leaves `inputs` empty.
  void process(Inputs& inputs);
  // When the next tick is due, or nullopt if this member needs none.
  std::optional<base::MonotonicTime> next_tick() const;
  // When to call process() even without input, or nullopt if there is no need. A follower leaves a
  // tick that only counts time to the call for the leader's next heartbeat.
  std::optional<base::MonotonicTime> next_wakeup() const;
  // Stops for good. Pending proposals are reported as having an unknown outcome.
  void stop();

  // --- Call these from a Task, or before the first process() ---

  // Starts an election now.
  void campaign() { raft_.campaign(); }
  void transfer_leadership(MemberId to, base::Done<TransferResult> done);
  // While a leader drains, proposals wait, so that a successor can catch up. That ends with its
  // term.
  void set_draining(bool draining);
  // See Network::ask_for_trial().
  void run_trial(Term term, base::Done<absl::Status> done);
  void step_down() { raft_.step_down(); }
  void set_candidacy(core::Candidacy candidacy) { raft_.set_candidacy(candidacy); }
  void report_unreachable(MemberId member) { raft_.report_unreachable(member); }
  void report_snapshot(MemberId member, Index index) { raft_.report_snapshot(member, index); }
  // For followers that need compacted entries; see core::Raft.
  void set_stored_entries(MemberId member, std::optional<Index> after) {
    raft_.set_stored_entries(member, after);
  }
  void send_stored_entries(MemberId member, const core::Log& stored) {
    raft_.send_stored_entries(member, stored);
  }
  void propose(Proposal proposal);
  // The leader's snapshot did not fit. Its size is unknown, so the disk counts as full for ten
  // election timeouts, and then the leader may send it again.
  void no_space_for_snapshot();

  // --- Status ---

  const core::Raft& raft() const { return raft_; }
  bool leads() const { return raft_.role() == core::Role::kLeader; }
  // Whether this is the leader and the only member, so no other can have committed anything.
  bool is_only_member() const;
  bool disk_full() const { return admission_.disk_full(); }
  bool suspended() const { return admission_.suspended(is_sole_voter()); }
  // Whether proposals or committed entries wait for this member's disk.
  bool clients_wait_for_disk() const;
  // The size of this member's proposals that Raft has not accepted yet. Slow.
  uint64_t queued_bytes() const { return admission_.held_own_bytes(); }

 private:
  struct Transfer {
    MemberId to;
    base::MonotonicTime since;
    base::Done<TransferResult> done;
  };

  // --- node_inputs.cc ---
  bool is_sole_voter() const;
  MemberFacts member_facts() const;
  void receive(core::Message& message);
  void propose_all(std::vector<Proposal>& proposals);
  bool release_held_inputs();
  void carry_out(Verdict verdict, core::Message& message);
  void carry_out(Verdict verdict, OwnBatch& batch);
  void refuse_abandoned(OwnBatch& batch);
  void hand_to_raft(OwnBatch batch);
  bool binds_to_term(core::EntryType type) const;
  void retry_lost_proposals(Term committed_term);
  void run_postponed_tick();
  void run_due_tick();
  void tick();
  void advance_initial_ticks();

  // --- node.cc ---
  void drain_output();
  void drain_large_batch();
  bool handle_output();
  void save(core::Output& output);
  void report_saved();
  void send(std::vector<core::Message> messages);
  void deliver_committed(Index from, Index to);
  void apply_conf_change(const core::Entry& entry);
  void notify_failed_proposals();
  bool serves_reads() const;
  void notify_leadership();
  void complete_transfers();
  void expire_requests();
  void compact_log();
  void fail(const absl::Status& cause);

  // Entries go to the storage and the peers after about this many bytes.
  static constexpr uint64_t kMaxBatchBytes = uint64_t{4} << 20;

  const NodeOptions options_;
  const NodeDependencies deps_;
  core::HardState state_;  // the latest from Raft's output
  core::Raft raft_;
  bool stopped_ = false;
  std::optional<Term> drains_in_;

  base::MonotonicTime now_;  // as of the start of process()
  base::MonotonicTime last_tick_;
  bool postpones_tick_ = false;  // see next_wakeup()
  bool advance_pending_ = options_.initial_tick_advance;

  Admission admission_;
  // Of the proposals that Raft has got since its last output.
  base::ByteAccount::Reservation batch_space_;
  ProposalTracker proposals_;
  FailedProposals failed_proposals_;  // not yet reported
  ReadIndexQueue reads_;
  TrialRequests trials_;
  std::vector<Transfer> transfers_;

  bool log_full_ = false;  // compact_log() could not get below kept_bytes
  // Since then, committed entries have waited for a save: a configuration change needs one.
  std::optional<base::MonotonicTime> held_up_since_;
  std::vector<Committed> committed_;  // scratch
  MemberId notified_leader_;
  Term notified_term_;
};

}  // namespace keelson::node
