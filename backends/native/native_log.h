// The native Log: Raft on etcd's data directory. One member is a Raft of one.
//
//   directory.h     where the files are, and who has them
//   recovery.h      what they hold at a start
//   journal.h       the write-ahead log, as the node writes it
//   checkpointer.h  database files, and segments that can go
//   log_members.h   who the members are
//   founding.h      how a log begins
//   arrivals.h      what other members say, and the snapshots that they send
//   members_view.cc what this one knows of them, for changes of the members
//
// The node (raft/node) has the thread `log`: what is proposed while a sync runs is written and
// synced together by the next one, and handed out by the same thread.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "api/base/random.h"
#include "api/base/threads.h"
#include "backends/log.h"
#include "backends/native/arrivals.h"
#include "backends/native/checkpointer.h"
#include "backends/native/directory.h"
#include "backends/native/founding.h"
#include "backends/native/journal.h"
#include "backends/native/log_members.h"
#include "backends/native/log_metrics.h"
#include "backends/native/member_id.h"
#include "backends/native/options.h"
#include "backends/native/recovery.h"
#include "backends/native/sealing.h"
#include "raft/node/node.h"

namespace keelson::native {

class NativeLog final : public backends::Log, private node::Owner {
 public:
  NativeLog(NativeOptions options, NativeParts parts);
  ~NativeLog() override;

  backends::LogKind kind() const override { return backends::LogKind::kCluster; }
  bool sole_writer() const override {
    return applied_.load(std::memory_order_acquire) >= alone_since_.load(std::memory_order_acquire);
  }
  std::string start(backends::LogListener& listener) override;
  backends::Identity identity() const override { return {metadata_.cluster, metadata_.member}; }
  // In place of start(): hands out all that the log holds and serves nothing. The directory is
  // locked until the log is destroyed, and stays as it is. "" or a sentence for the operator.
  // REQUIRES: called once, and only destroyed afterwards.
  std::string read(backends::LogListener& listener);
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
  void stop() override;

  // Does what both threads would do now. When it is due again though nothing has come; none: not.
  // REQUIRES: NativeOptions::stepped, and one thread for all calls.
  std::optional<base::MonotonicTime> step();
  // To be looked at between steps. REQUIRES: as step(), and started.
  const core::Raft& raft() const;

 private:
  // --- the starting thread ---
  std::string take_in(Recovery& recovery, backends::LogListener& listener);
  std::string begin(const Recovery& recovery, const Founding& founding);
  bool founds_it(const Founding& founding) const;
  std::string bootstrap(const Founding& founding, core::Restored& out);
  std::string leave_others(core::Restored& out);
  std::string commit_alone(std::vector<core::Entry> entries, core::Restored& out);
  void make_checkpointer(const Recovery& recovery);
  void save_last_checkpoint();

  // --- the log thread ---
  void run();
  bool wait_and_turn(std::optional<base::Duration> at_most);  // false: stopped
  void turn(node::Work& work);
  void propose(backends::ProposalId id, const model::MembershipChange& change);
  void end_segment();
  void note_alone();
  void report_disk_space();
  backends::MembersView members_view();

  bool accepts(const core::Entry& entry, core::ConfChange& change) override;
  void on_committed(std::span<const node::Committed> entries) override;
  void on_lost(const node::Lost& proposals) override;
  void on_leadership(MemberId leader, Term term) override;
  Index applied() override;
  void on_end(const std::string& why) override;
  void transfer(MemberId to, base::Done<model::Error> done);

  // --- other_members.cc, on the log thread but for connect() ---
  std::string connect();
  void tell_network(MemberId member);
  void tell_network_all();
  void on_snapshot_wanted(core::Message message) override;
  void on_snapshot_sent(MemberId member, bool whole);
  bool install(const core::Snapshot& snapshot, const core::HardState& state) override;
  void pass_time();

  // A snapshot that a member has got or gets; the entries behind it have to be there when it asks.
  struct Sending {
    Index index;
    base::MonotonicTime until;
  };

  const NativeOptions options_;
  const NativeParts parts_;
  LogMetrics metrics_;
  Directory directory_;
  Sealing sealing_;
  Metadata metadata_;
  backends::LogListener* listener_ = nullptr;
  std::vector<wal::HeldSegment> held_;  // of read()

  node::Inbox inbox_;
  node::Work work_;  // scratch
  Arrivals arrivals_;
  std::unique_ptr<node::Network> network_;  // null: there are no other members
  // The log thread's, once that runs.
  base::SeededRandom random_;
  LogMembers members_;
  std::unique_ptr<Journal> journal_;
  std::unique_ptr<node::Node> node_;
  std::optional<wal::SnapshotRecord> saved_;   // a checkpoint that the log has not noted yet
  std::vector<MemberChange> changes_;          // of the entries that are being handed out
  std::vector<backends::LogEntry> committed_;  // scratch
  uint64_t change_id_ = 0;
  std::map<MemberId, Sending> sending_;
  std::optional<base::MonotonicTime> removed_;  // when this member was

  std::atomic<uint64_t> last_{0}, commit_{0}, term_{0}, leader_{0}, applied_{0};
  // This member is the only one, and everything that others may have acknowledged lies before this
  // index. UINT64_MAX: there are others.
  std::atomic<uint64_t> alone_since_{UINT64_MAX};
  std::atomic<bool> running_{false}, disk_full_{false};
  std::unique_ptr<Checkpointer> checkpointer_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::native
