// Compares a member's data once with that of each peer, after the member has started.
//
// Raft only compares indexes and terms. Members that were restored from different snapshots, or set
// back to older copies, can agree on those and hold different data.
//
//   a member that was just restored   serves only once a quorum has the same data, and ends if any
//                                     peer has other data (native/startup/marks.h)
//   any other member                  serves at once. It reports a difference in its log and a
//                                     metric, because nothing says which of the two is right
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "api/base/runtime.h"
#include "shim/cluster/data_comparison.h"
#include "shim/cluster/options.h"

namespace keelson::cluster {

inline constexpr char kDifferingPeersMetric[] = "keelson_peers_with_different_data";

using PeerVerdicts = std::map<MemberId, DataVerdict>;

// Whether the restored member `self` may serve. DataLoss: a peer has other data. Unavailable: too
// few voters have been compared. Pure.
absl::Status judge_restore(MemberId self, const std::vector<model::Member>& members,
                           const PeerVerdicts& verdicts);

// For the main thread. REQUIRES: the store runs from construction to destruction.
class DataCheck {
 public:
  // All outlive it. Unless the member was just restored, the comparison starts in the background.
  DataCheck(const Options& options, const base::Runtime& runtime, model::Store& store,
            model::Cluster& cluster, WithClient with_client);
  ~DataCheck();

  // Call it once, before the member serves clients. Returns at once unless the member was just
  // restored. Otherwise it blocks until judge_restore() has decided.
  absl::Status confirm_restore();

 private:
  void start_thread();
  void compare_until_all_agree();
  std::vector<model::Member> unconfirmed_peers() const;
  void compare_unconfirmed_peers();

  const Options& options_;
  const base::Runtime& runtime_;
  model::Store& store_;
  model::Cluster& cluster_;
  base::Gauge& differing_peers_;
  base::Waiter waiter_;
  const PeerCalls calls_;
  const bool restored_;
  PeerVerdicts verdicts_;                 // the thread's, once that runs; none is kUnknown
  std::unique_ptr<base::Thread> thread_;  // last: uses all above
};

}  // namespace keelson::cluster
