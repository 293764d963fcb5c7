// Finds out, while this member's disk is low, whether the cluster can do without it. Only otherwise
// may its lack of space stop the cluster's writes.
#pragma once

#include <atomic>

#include "api/base/clock.h"
#include "backends/contract/roster.h"
#include "backends/contract/storage.h"
#include "raft/node/network.h"

namespace keelson::native {

// It outlives the network.
class QuorumSpace {
 public:
  // By the log thread, regularly. `network` is null if there are no other members. It asks from
  // the time that the disk is `tight`, so that the answer is there when fast writes exhaust it.
  void update(bool tight, base::MonotonicTime now, const backends::Roster& roster, MemberId self,
              node::Network* network);
  // What `own` means for the cluster. Thread-safe.
  backends::DiskSpace for_cluster(backends::DiskSpace own) const;

 private:
  enum class Others : uint8_t { kUnknown, kHaveQuorum, kLackQuorum };

  std::atomic<Others> others_{Others::kUnknown};
  std::atomic<bool> asking_{false};
  base::MonotonicTime next_question_;
};

}  // namespace keelson::native
