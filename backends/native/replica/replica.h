// All state of the log thread: the node, and what it needs to act for this member.
//
// Nothing here has a lock. Other threads reach a Replica only by posting a task to LogThread, and
// learn of it only from the RaftStatus that it publishes.
//
//   peers.h       the network's view of the membership
//   leadership.h  transfers and handovers
//   snapshots.h   states that go to peers or come from them
//   catch_up.h    entries from the WAL for a follower that got a snapshot
//   repair.h      replacing a damaged database file from a peer
//
// A turn passes one batch of inputs to the node, which calls back as to its Application.
#pragma once

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/base/random.h"
#include "backends/native/repair/repair.h"
#include "backends/native/replica/leadership.h"
#include "backends/native/replica/peers.h"
#include "backends/native/replica/replica_parts.h"
#include "backends/native/replica/snapshots.h"
#include "backends/native/replication/catch_up.h"
#include "raft/node/node.h"

namespace keelson::native {

// What a start has found.
struct ReplicaStart {
  core::RestoredState raft;
  LogMembers members;
  node::Network* network = nullptr;  // null: there are no other members
  bool needs_segment = false;        // see Started
};

class Replica final : private node::Application {
 public:
  // `channel` outlives it.
  Replica(const ReplicaParts& parts, ReplicaChannel& channel, ReplicaStart start);

  // --- Its life, in this order. Only turn() runs on the log thread itself. ---

  // The first turn. A member that is its own quorum leads afterwards.
  void begin();
  void begin_serving() { phase_ = Phase::kServing; }
  // Takes the inbox's inputs and handles them. Returns false if there were none.
  bool turn();
  // Makes durable and sends what was appended before. The network may be destroyed afterwards:
  // the node and the WAL's queue still point to it, but a stopped node sends nothing.
  void drain();
  // Fails what has no outcome yet, and brings the database file up to date.
  void stop();

  // When turn() is due without new input, if ever.
  std::optional<base::MonotonicTime> next_wakeup() const;
  const core::Raft& raft() const { return node_.raft(); }

  // --- For tasks ---

  node::Node& node() { return node_; }
  Leadership& leadership() { return leadership_; }
  CatchUp& catch_up() { return catch_up_; }
  backends::MembersView members_view() const { return peers_.view(raft()); }
  void propose_change(backends::ProposalId id, const model::MembershipChange& change);
  void refuse(std::vector<backends::ProposalId> proposals);
  // See node::Inbound::on_state_wanted().
  absl::Status send_state(MemberId to, Index at_least);
  // A peer or the log says that this member was removed. It stops after a moment.
  void on_removed();
  // The WAL should record this checkpoint.
  void on_checkpoint(wal::SnapshotRecord record);
  // The disk has no room for a checkpoint, so the WAL should free what it can.
  void free_wal_space();
  // For a re-encryption: starts a segment; proposes empty entries until the log reaches `until`.
  void end_segment();
  void extend_log(Index until);
  // Ends the process, or in a test this member.
  void on_fatal_error(const absl::Status& cause) override;

 private:
  enum class Phase : uint8_t { kStarting, kServing, kStopping };

  bool saves_inline() const;
  void add_periodic_work();
  void step_repair();
  void after_turn();
  void update_status();
  void report_disk_space();
  void publish() { channel_.status.set(status_); }
  void report_leadership();
  absl::Status install_for_repair(const core::Snapshot& snapshot, LogMembers& members);

  bool accept_conf_change(const core::Entry& entry, core::ConfChange& change) override;
  void on_committed(std::span<const node::Committed> entries) override;
  void on_proposals_failed(const node::FailedProposals& proposals) override;
  bool is_awaited(node::ProposalId proposal) override;
  void on_leadership(MemberId leader, Term term) override;
  Index applied() override;
  void on_snapshot_needed(core::Message message) override { snapshots_.send(std::move(message)); }
  absl::Status install(const core::Snapshot& snapshot, const core::HardState& state) override;

  const ReplicaParts parts_;
  ReplicaChannel& channel_;
  Phase phase_ = Phase::kStarting;
  RaftStatus status_;  // publish() shows it to the other threads
  base::SeededRandom random_;
  LogMembers members_;
  Peers peers_;
  node::Node node_;
  CatchUp catch_up_;
  Snapshots snapshots_;
  Leadership leadership_;
  Repair repair_;

  uint64_t next_change_id_;
  Index installed_;                                // the last snapshot from a leader
  std::optional<wal::SnapshotRecord> checkpoint_;  // for the WAL, at the end of this turn
  std::optional<base::MonotonicTime> removed_at_;  // when this member learned of its removal

  // Empty between turns; kept for their capacity.
  node::Inputs inputs_;
  std::vector<MemberChange> changes_;  // of the entries that are being delivered
  std::vector<backends::LogEntry> committed_;
};

}  // namespace keelson::native
