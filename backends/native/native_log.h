// The native Log: Raft on etcd's data directory. A single member is a one-node Raft cluster.
//
//   startup.h         the start: the directory, loading the state, cluster bootstrap
//   wal_storage.h     Raft's stable storage
//   wal_queue.h       the thread that writes it
//   checkpointer.h    the thread that saves checkpoints and removes old WAL segments
//   database_writer.h appending to the database file, and replacing it
//   log_encryption.h  encryption at rest
//   log_members.h     cluster membership
//   catch_up.h        entries from the WAL for a follower that got a snapshot
//   peer_receiver.h   messages and snapshots from peers
//   handover.h        giving up the leadership for a stalled disk or a broken link
//   repair.h          replacing a damaged database file from a peer
//
// The node (raft/node) runs on the thread `log`. The same thread delivers committed entries.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/random.h"
#include "api/base/threads.h"
#include "backends/contract/log.h"
#include "backends/native/database/checkpointer.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/entries/wal_queue.h"
#include "backends/native/log_metrics.h"
#include "backends/native/options.h"
#include "backends/native/repair/repair.h"
#include "backends/native/replication/catch_up.h"
#include "backends/native/replication/handover.h"
#include "backends/native/replication/peer_receiver.h"
#include "backends/native/replication/quorum_space.h"
#include "backends/native/startup/directory.h"
#include "backends/native/startup/member_id.h"
#include "backends/native/startup/startup.h"
#include "raft/node/node.h"

namespace keelson::native {

class NativeLog final : public backends::Log,
                        public backends::RaftMembership,
                        private backends::Storage,
                        private CheckpointListener,
                        private node::Application {
 public:
  NativeLog(NativeOptions options, NativeParts parts);
  ~NativeLog() override;

  backends::RaftMembership* raft_membership() override { return this; }
  backends::Storage& storage() override { return *this; }
  bool sole_writer() const override {
    return applied_.load(std::memory_order_acquire) >= alone_since_.load(std::memory_order_acquire);
  }
  absl::Status start(backends::LogListener& listener) override;
  backends::Identity identity() const override { return {metadata_.cluster, metadata_.member}; }
  // The read-only alternative to start(): delivers all entries and serves nothing. The directory is
  // not modified, and stays locked until the log is destroyed.
  // REQUIRES: called once, and only destroyed afterwards.
  absl::Status read(backends::LogListener& listener);
  std::shared_ptr<backends::ValueStore> values() override { return database_->values; }
  void append(std::vector<backends::Proposal> proposals) override;
  void read_barrier(base::Done<backends::BarrierReply> done) override;
  void move_leadership(MemberId to, base::Done<model::Error> done) override;
  void step_down(base::Done<model::Error> done) override;
  void on_applied(Index index) override {
    applied_.store(index.value(), std::memory_order_release);
  }
  backends::LogStatus status() override;
  void view_members(base::Done<backends::MembersView> done) override;
  void reclaim(base::Done<model::Error> done) override;
  void report_damage(const backends::ValueStore& values) override;
  backends::Damage damage() const override;
  backends::DiskSpace disk_space() const override;
  bool short_of_space() const override { return disk_.state().short_of_space; }
  void stop() override;

  // Runs one iteration of all threads. Returns when the next is due without new input, if ever.
  // REQUIRES: NativeOptions::stepped, and one thread for all calls.
  std::optional<base::MonotonicTime> step();
  // Likewise, but the caller decides how long the disk takes. See WalQueue::step().
  std::optional<base::MonotonicTime> step_without_wal();
  bool step_wal() { return wal_->step(); }
  // For inspection between steps. REQUIRES: as step(), and started.
  const core::Raft& raft() const;

 private:
  // --- the starting thread ---
  absl::Status begin(Started& started);
  std::shared_ptr<Database> make_database();
  void make_checkpointer(const Started& started);
  void save_last_checkpoint();

  // --- the checkpoint thread ---
  Index store_applied() const override { return Index(applied_); }
  void on_checkpoint(wal::SnapshotRecord record) override;
  void on_no_room() override;
  void on_damage() override { report_damage(*values_); }

  // --- in the WAL's queue ---
  void on_written();

  // --- the log thread ---
  void run();
  bool wait_and_turn(std::optional<base::Duration> at_most);  // false: stopped
  void turn(node::Inputs& work);
  void propose(backends::ProposalId id, const model::MembershipChange& change);
  void end_segment();
  void extend_log(Index until);
  void publish_progress();
  void note_alone();
  void report_disk_space();
  backends::MembersView members_view();

  bool accept_conf_change(const core::Entry& entry, core::ConfChange& change) override;
  void on_committed(std::span<const node::Committed> entries) override;
  void on_proposals_failed(const node::FailedProposals& proposals) override;
  void on_leadership(MemberId leader, Term term) override;
  Index applied() override;
  void on_fatal_error(const std::string& why) override;
  void transfer(MemberId to, base::Done<model::Error> done);

  // --- native_log_peers.cc, on the log thread except for connect() ---
  absl::Status connect();
  void update_peer(MemberId member);
  void update_all_peers();
  void remember_peers();
  void on_snapshot_needed(core::Message message) override;
  bool install(const core::Snapshot& snapshot, const core::HardState& state) override;
  absl::Status load_snapshot(const core::Snapshot& snapshot, LogMembers& members);
  MemberId electable_successor() const;
  void finish_step_down(model::Error error);
  void report_late_heartbeat();
  void check_deadlines();

  // --- native_log_repair.cc ---
  void make_repair();
  void step_repair();
  void report_leadership();
  absl::Status send_state(MemberId to, Index at_least);
  node::DiskReport disk_report() const;  // any thread
  base::Duration unsynced_for() const;   // any thread
  bool disk_stalled() const;             // any thread
  bool paused() const { return repair_ != nullptr && repair_->paused(); }

  const NativeOptions options_;
  const NativeParts parts_;
  LogMetrics metrics_;
  Directory directory_;
  DiskBudget disk_{parts_.files, directory_, options_};
  LogEncryption encryption_;
  Metadata metadata_;
  backends::LogListener* listener_ = nullptr;
  std::vector<wal::HeldSegment> held_;  // of read()

  node::Inbox inbox_;
  node::Inputs work_;  // scratch
  PeerReceiver receiver_;
  QuorumSpace quorum_space_;
  std::unique_ptr<Handover> handover_;      // null without a network
  std::unique_ptr<node::Network> network_;  // null: there are no other members
  // The log thread's, once that runs.
  base::SeededRandom random_;
  LogMembers members_;
  std::unique_ptr<WalStorage> storage_;
  std::unique_ptr<WalQueue> wal_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<CatchUp> catch_up_;
  std::unique_ptr<Repair> repair_;
  std::optional<wal::SnapshotRecord> saved_;       // a checkpoint for the WAL to record
  std::optional<wal::SnapshotRecord> unrecorded_;  // the same, once it is in the WAL's queue
  std::vector<MemberChange> changes_;              // of the entries that are being handed out
  std::vector<backends::LogEntry> committed_;      // scratch
  uint64_t change_id_ = 0;
  std::optional<base::MonotonicTime> removed_;  // when this member learned of its removal
  std::vector<base::Done<model::Error>> stepping_down_;
  std::optional<base::MonotonicTime> heartbeat_due_;  // while this member leads others

  std::atomic<uint64_t> last_{0}, unsynced_{0}, commit_{0}, term_{0}, leader_{0}, applied_{0};
  // This member is the only one, and everything that others may have acknowledged lies before this
  // index. UINT64_MAX: there are others.
  std::atomic<uint64_t> alone_since_{UINT64_MAX};
  SavedIndex saved_index_;
  std::atomic<bool> running_{false}, disk_full_{false}, ending_segment_{false};
  std::atomic<const backends::ValueStore*> values_{nullptr};  // of database_
  std::shared_ptr<Database> database_;  // of the state that was installed last
  std::unique_ptr<DatabaseWriter> database_writer_;
  std::unique_ptr<Checkpointer> checkpointer_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::native
