// Drives one member's Raft: feeds it inputs, then saves, sends and delivers its output.
//
// It does not wait for saves (docs/decisions/0023-slow-disks.md). Entries for which the storage has
// no room yet wait here, up to the request timeout, while all other input is handled.
//
// A member whose disk is full is suspended until there is space: it steps down, ignores the other
// members and fails its requests. A sole voter has no successor, so it only rejects writes.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "api/base/clock.h"
#include "api/base/random.h"
#include "raft/core/raft.h"
#include "raft/node/inbox.h"
#include "raft/node/network.h"
#include "raft/node/proposal_tracker.h"
#include "raft/node/read_index_queue.h"
#include "raft/node/storage.h"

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
  // `leader` is 0 while unknown. This member is reported as leader only after all entries of
  // earlier terms have been delivered, and not while committed ones are held up for long.
  virtual void on_leadership(MemberId leader, Term term) = 0;
  // The applied index: a snapshot can replace the entries up to it.
  virtual Index applied() = 0;
  // `message.to` needs a snapshot. Report the result with Node::report_snapshot().
  virtual void on_snapshot_needed(core::Message message) = 0;
  // Replaces the store's state with the data received for `snapshot`, and the saved HardState with
  // `state`. Both, and all earlier saves, are durable on return. Returns false if the disk has
  // failed.
  virtual bool install(const core::Snapshot& snapshot, const core::HardState& state) = 0;
  // The node has stopped. `reason` is for the operator; it is empty if Storage has reported it.
  virtual void on_fatal_error(const std::string& reason) = 0;
};

struct NodeOptions {
  core::Config raft;
  base::Duration tick = std::chrono::milliseconds(100);
  // Requests fail after this time. As in etcd, it is 5 s plus two election timeouts.
  base::Duration request_timeout = std::chrono::seconds(7);
  // Limits on the applied entries that are kept so that slow followers can catch up.
  uint64_t kept_entries = 5000;
  uint64_t kept_bytes = uint64_t{64} << 20;
  // A disk counts as full until this much fits again, so that a few free bytes cause no flapping.
  uint64_t resume_bytes = uint64_t{4} << 20;
  // Shortens the first election timeout, once a quorum is connected and no leader is known.
  bool initial_tick_advance = false;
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
  // When to call process() even without input, or nullopt if there is no need.
  std::optional<base::MonotonicTime> next_wakeup() const;
  // Stops for good. Pending proposals are reported as having an unknown outcome.
  void stop();

  // --- Call these from a Task, or before the first process() ---

  // Starts an election now.
  void campaign() { raft_.campaign(); }
  void transfer_leadership(MemberId to, base::Done<TransferResult> done);
  void step_down() { raft_.step_down(); }
  void set_ineligible(bool ineligible) { raft_.set_ineligible(ineligible); }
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

  const core::Raft& raft() const { return raft_; }
  // Whether this is the leader and the only member, so no other can have committed anything.
  bool is_only_member() const;
  bool disk_full() const { return needed_bytes_.has_value(); }
  bool suspended() const;
  // Whether proposals or committed entries wait for this member's disk.
  bool clients_wait_for_disk() const;
  // The size of this member's proposals that Raft has not accepted yet.
  uint64_t queued_bytes() const { return queued_bytes_; }

 private:
  using Batch = std::shared_ptr<const std::vector<Proposal>>;
  struct QueuedBatch {
    Batch batch;
    base::MonotonicTime since;
    uint64_t bytes = 0;
  };
  struct HeldMessage {
    core::Message message;
    base::MonotonicTime since;
    uint64_t total_bytes = 0;  // of this and all earlier ones since the queue was empty
  };
  struct Transfer {
    MemberId to;
    base::MonotonicTime since;
    base::Done<TransferResult> done;
  };

  // --- node_inputs.cc ---
  void step_messages(std::vector<core::Message>& messages);
  bool try_step(core::Message& message);
  bool resume_waiting();
  bool can_propose(core::EntryType type) const;
  bool apply_queue_full() const;
  void tick();
  void advance_initial_ticks();
  void propose_in_batches(std::vector<Proposal>& proposals);
  void propose_or_queue(Batch batch);
  bool try_propose(const QueuedBatch& queued);
  void queue_lost_proposals(Term term);
  void pop_queued();
  Space reserve_space(size_t entries, uint64_t bytes);
  void mark_disk_full(uint64_t needed_bytes);

  // --- node.cc ---
  void drain_output();
  bool handle_output();
  void save(core::Output& output);
  void report_saved();
  void send(std::vector<core::Message> messages);
  void deliver_committed(Index from, Index to);
  void apply_conf_change(const core::Entry& entry);
  void notify_failed_proposals();
  void notify_leadership();
  void complete_transfers();
  void expire_requests();
  void compact_log();
  void fail(const std::string& reason);

  const NodeOptions options_;
  const NodeDependencies deps_;
  core::HardState state_;  // the latest from Raft's output
  core::Raft raft_;
  bool failed_ = false;
  bool advance_pending_ = options_.initial_tick_advance;
  std::optional<uint64_t> needed_bytes_;  // set while the disk is full
  base::MonotonicTime full_until_;        // the disk counts as full at least until then

  base::MonotonicTime now_, last_tick_;
  std::deque<QueuedBatch> queued_;                         // waiting for a leader or for room
  std::deque<HeldMessage> held_appends_, held_proposals_;  // likewise
  uint64_t queued_bytes_ = 0;
  bool storage_behind_ = false;  // it had no room yet for the last entries
  bool log_full_ = false;        // compact_log() could not get below kept_bytes
  // Committed entries have waited for a save since then.
  std::optional<base::MonotonicTime> held_up_since_;
  ProposalTracker proposals_;
  ReadIndexQueue reads_;
  std::vector<Transfer> transfers_;
  FailedProposals failed_proposals_;  // not yet reported
  std::vector<Committed> committed_;  // scratch
  size_t unsaved_entries_ = 0;        // accepted since the last drain_output()
  uint64_t unsaved_bytes_ = 0;
  MemberId notified_leader_;
  Term notified_term_;
};

}  // namespace keelson::node
