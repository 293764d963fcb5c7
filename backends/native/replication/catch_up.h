// Serves a follower the entries after its snapshot from the leader's WAL.
//
// Sending and loading a large snapshot takes minutes, and the writes of that time do not fit in
// memory. So the leader retains the segments that the follower has not acknowledged, and reads them
// back. If the retention ends before the follower has caught up, it gets another snapshot.
//
// Memory per follower is at most NativeOptions::inflight_bytes, plus one entry.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "backends/native/entries/wal_queue.h"
#include "backends/native/options.h"
#include "backends/native/replication/catch_up_reader.h"
#include "raft/node/node.h"

namespace keelson::native {

// All must outlive the CatchUp.
struct CatchUpParts {
  const NativeOptions& options;
  const NativeParts& system;
  const LogEncryption& encryption;
  const DiskLedger& disk;
  WalStorage& storage;
  WalQueue& queue;
  node::Node& node;
  node::Inbox& inbox;  // the log thread's, which is woken when a read has finished
  std::string wal_dir;
  std::function<void()> on_released;  // of segments; on any thread
};

// Log thread only.
class CatchUp {
 public:
  explicit CatchUp(CatchUpParts parts);

  // False for a while after this member has failed to produce a snapshot.
  bool may_send_snapshot() const { return parts_.system.clock.now() >= next_snapshot_; }
  // Starts to retain the entries after `snapshot` for its recipient, and wraps `snapshot.write` to
  // learn its size. REQUIRES: this member leads, and the snapshot's index is in Raft's log.
  void begin(node::OutgoingSnapshot& snapshot);
  // Reports the end of the transfer, to Raft too.
  void on_snapshot_sent(MemberId member, Index index, bool succeeded);

  // Adds a task to `inputs` that sends what has been read, and starts further reads.
  void add_work(node::Inputs& inputs);
  // Ends the retention for followers that no longer need or may have it. Call it after
  // Node::process().
  void update_retention();

  // Joins the reading thread. REQUIRES: the log thread has ended.
  void stop() { reader_.stop(); }

 private:
  // What a follower's retention costs. Measured in the WAL's queue, since that may block.
  struct Cost {
    std::atomic<bool> measuring{false}, disk_is_short{false};
    std::atomic<uint64_t> bytes{0};
  };
  struct Follower {
    Term term;  // of this leadership
    wal::EntryTerms terms;
    std::shared_ptr<wal::EntryReader> source;
    std::shared_ptr<std::atomic<uint64_t>> snapshot_bytes;  // sent so far
    // Entries that were read and not acknowledged. The follower has all up to buffer.before(), or
    // gets them with the snapshot.
    core::Log buffer;
    std::shared_ptr<WalRead> read = nullptr;               // in progress
    std::optional<base::MonotonicTime> advanced_at{};      // unset during the transfer
    std::optional<base::MonotonicTime> in_memory_since{};  // all entries that it lacks
    std::string failure{};
    std::shared_ptr<Cost> cost = std::make_shared<Cost>();
    std::pair<Index, base::MonotonicTime> measured{};  // at this index and time
  };

  const core::Progress* progress(MemberId member, const Follower& follower) const;
  void serve(MemberId member, Follower& follower);
  void take_read(Follower& follower);
  void drop_acknowledged(Follower& follower, Index match) const;
  bool keeps_retention(MemberId member, Follower& follower);
  std::string_view reason_to_give_up(const Follower& follower);
  void measure(Follower& follower) const;
  void release() const;

  const CatchUpParts parts_;
  std::map<MemberId, Index> sending_;  // snapshots in transfer, which may outlast their retention
  std::map<MemberId, Follower> followers_;
  size_t retaining_ = 0;  // followers at the last update_retention()
  // Set by the thread of a transfer that failed here, and not at the peer.
  const std::shared_ptr<std::atomic<bool>> unreadable_ = std::make_shared<std::atomic<bool>>(false);
  base::MonotonicTime next_snapshot_;
  CatchUpReader reader_;
};

}  // namespace keelson::native
