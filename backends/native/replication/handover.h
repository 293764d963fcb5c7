// Gathers the facts for handover_rule.h, and transfers the leadership when that says so.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "backends/native/entries/log_members.h"
#include "backends/native/entries/wal_queue.h"
#include "backends/native/replication/handover_rule.h"
#include "raft/node/node.h"

namespace keelson::native {

// All are valid during step().
struct HandoverParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  const LogMembers& members;
  const WalQueue& queue;
  node::Node& node;
  node::Network& network;
};

// Log thread only, except where noted. It outlives the network.
class Handover {
 public:
  explicit Handover(const HandoverParts& parts);

  // Whether the node has ticked since the last step().
  bool due() const { return parts_.node.next_wakeup() != next_tick_; }
  // Call it from a task of the node.
  void step();
  // Including this member. Thread-safe.
  size_t connected_voters() const { return connected_voters_; }

 private:
  MemberId find_better_connected();
  std::vector<VoterFacts> voters() const;
  MemberId next_successor();

  const HandoverParts parts_;
  HandoverRule rule_;
  std::optional<base::MonotonicTime> next_tick_;
  base::MonotonicTime next_question_;
  size_t attempts_ = 0;
  std::atomic<size_t> connected_voters_{0};
  std::atomic<bool> asking_{false};
  std::atomic<uint64_t> better_connected_{0};   // by the last responses
  std::atomic<bool> none_reaches_more_{false};  // likewise, and all could tell
};

}  // namespace keelson::native
