// Compares a member's data once with that of each peer, after the member has started.
//
// Raft only compares indexes and terms. Members that were restored from different snapshots, or set
// back to older copies, can agree on those and hold different data.
//
//   a member that was just restored   serves only once a quorum has the same data, and ends if any
//                                     peer has other data (native/startup/marks.h)
//   any other member                  waits a moment for the comparison, and then serves. If a
//                                     quorum agrees on other data, it only lets clients inspect
//                                     its own. Any other difference is only reported, because
//                                     nothing says which side is right
#pragma once

#include <condition_variable>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "api/base/runtime.h"
#include "shim/cluster/data_comparison.h"
#include "shim/cluster/options.h"

namespace keelson::cluster {

using PeerVerdicts = std::map<MemberId, DataVerdict>;

// Whether the restored member `self` may serve. DataLoss: a peer has other data. Unavailable: too
// few voters have been compared. Pure.
absl::Status judge_restore(MemberId self, const std::vector<model::Member>& members,
                           const PeerVerdicts& verdicts);

enum class Standing : uint8_t {
  kUndecided,
  kInQuorum,       // a quorum has this member's data
  kOutsideQuorum,  // a quorum agrees on other data
};

// `other_group` are peers that agree with each other. Pure.
Standing judge_standing(MemberId self, const std::vector<model::Member>& members,
                        const PeerVerdicts& verdicts,
                        const std::vector<model::Member>& other_group);

// For the main thread. REQUIRES: the store runs from construction to destruction.
class DataCheck {
 public:
  // All outlive it.
  struct Dependencies {
    model::Store& store;
    model::Cluster& cluster;
    WithClient with_client;
    // Called on any thread when model::Store::differs_from_quorum() has to change.
    std::function<void(bool differs)> set_differs;
  };
  DataCheck(const Options& options, const base::Runtime& runtime, Dependencies deps);
  ~DataCheck();

  // Call it once, when the member has a leader and before it serves clients. A restored member
  // blocks until judge_restore() has decided. Any other waits for a second at most, unless it has
  // found a difference by then. The comparison goes on in the background.
  absl::Status compare_at_start();

 private:
  // The thread's first comparison, as far as the start waits for it.
  enum class FirstLook : uint8_t { kRunning, kSuspicious, kOver };

  absl::Status confirm_restore();
  void await_first_look();
  void set_first_look(FirstLook state);
  void compare_until_all_agree();
  bool pause(base::Duration time);
  std::vector<model::Member> peers_with(std::initializer_list<Agreement> agreements) const;
  void compare_unconfirmed_peers();
  void update_standing();

  const Options& options_;
  const base::Runtime& runtime_;
  const Dependencies deps_;
  base::Gauge& differing_peers_;
  base::Waiter waiter_;
  const PeerCalls calls_;
  base::Mutex mutex_;
  std::condition_variable first_look_changed_;
  FirstLook first_look_ ABSL_GUARDED_BY(mutex_) = FirstLook::kRunning;
  // The thread's, once that runs.
  PeerVerdicts verdicts_;                   // none is kUnknown
  std::vector<model::Member> other_group_;  // the last one of judge_standing()
  std::unique_ptr<base::Thread> thread_;    // last: uses all above
};

}  // namespace keelson::cluster
