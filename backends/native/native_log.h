// The native Log: Raft on etcd's data directory. A single member is a one-node Raft cluster.
//
// This class creates the components, starts and stops them, and passes the store's calls on. Each
// thread's state is in a class of its own:
//
//   the caller of start()   startup/startup.h: the directory, loading the state, bootstrap
//   `log`                   replica/replica.h: Raft, and the delivery of committed entries
//   `wal`                   entries/wal_queue.h, wal_upkeep.h: Raft's stable storage
//   `checkpoint`            database/checkpointer.h: the database file, and old WAL segments
//   the network's           replication/peer_receiver.h: messages and snapshots from peers
//
// They share space/disk_ledger.h and entries/log_encryption.h.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/contract/log.h"
#include "backends/contract/log_end.h"
#include "backends/native/replica/log_thread.h"
#include "backends/native/replication/peer_receiver.h"
#include "backends/native/startup/member_id.h"
#include "backends/native/startup/startup.h"

namespace keelson::native {

class NativeLog final : public backends::Log,
                        public backends::RaftMembership,
                        private backends::Storage {
 public:
  NativeLog(NativeOptions options, NativeParts parts);
  ~NativeLog() override;

  // --- native_log_start.cc ---

  absl::Status start(backends::LogListener& listener) override;
  // The read-only alternative to start(): delivers all entries and serves nothing. The directory is
  // not modified, and stays locked until the log is destroyed.
  // REQUIRES: called once, and only destroyed afterwards.
  absl::StatusOr<backends::LogEnd> read(backends::LogListener& listener);
  void stop() override;

  // --- native_log.cc ---

  backends::Identity identity() const override { return identity_; }
  backends::LogStatus status() override;
  void append(std::vector<backends::Proposal> proposals) override;
  void on_applied(Index index) override { log_thread_.set_applied(index); }
  void read_barrier(base::Done<backends::BarrierReply> done) override;
  bool sole_writer() const override;

  backends::RaftMembership* raft_membership() override { return this; }
  void move_leadership(MemberId to, base::Done<model::Error> done) override;
  void step_down(base::Done<model::Error> done) override;
  void view_members(base::Done<backends::MembersView> done) override;

  backends::Storage& storage() override { return *this; }
  // Its contract allows only the thread that installs states to call it.
  std::shared_ptr<backends::ValueStore> values() override { return databases_.get()->values; }
  void report_damage(const backends::ValueStore& values) override;
  backends::Damage damage() const override;
  backends::DiskSpace disk_space() const override;
  bool short_of_space() const override { return disk_.level() >= DiskLevel::kShort; }
  void reclaim(base::Done<model::Error> done) override;

  // See LogThread::raft_for_test().
  const core::Raft& raft() const { return log_thread_.raft_for_test(); }

 private:
  enum class Phase : uint8_t { kNew, kLoading, kServing, kStopped };

  bool serving() const { return phase_ == Phase::kServing; }
  std::shared_ptr<Database> make_database();
  absl::StatusOr<Started> load(backends::LogListener& listener, LogMembers& members);
  absl::Status connect(const Started& started, const LogMembers& members);
  void make_checkpointer(const Started& started, backends::LogListener& listener);
  void make_wal_queue();
  absl::Status save_first_checkpoint();
  void report_own_damage();
  node::DiskReport disk_report() const;
  base::Duration unsynced_for() const;
  bool disk_stalled() const;

  const NativeOptions options_;
  const NativeParts parts_;
  // Only the thread of start() and stop() changes it.
  std::atomic<Phase> phase_{Phase::kNew};

  LogMetrics metrics_;
  Directory directory_;
  DiskLedger disk_;
  LogEncryption encryption_;
  CurrentDatabase databases_;
  DamageState damage_;
  QuorumSpace quorum_space_;
  SavedIndex saved_index_;
  LogThread log_thread_;
  PeerReceiver receiver_;

  // start() sets the rest. Other threads use it only once they see Phase::kServing.
  backends::Identity identity_;
  std::unique_ptr<node::Network> network_;  // null: there are no other members
  std::unique_ptr<WalStorage> storage_;
  std::unique_ptr<DatabaseWriter> database_writer_;
  std::unique_ptr<Checkpointer> checkpointer_;
  std::unique_ptr<WalUpkeep> upkeep_;
  std::unique_ptr<WalQueue> wal_;

  std::vector<wal::HeldSegment> held_;  // by read()
};

}  // namespace keelson::native
