// A member's periodic cluster duties: agreeing on the cluster version, and corruption checks.
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "api/base/runtime.h"
#include "shim/cluster/data_check.h"
#include "shim/cluster/hash_checks.h"
#include "shim/cluster/options.h"
#include "shim/cluster/peer_server.h"
#include "shim/cluster/rounds.h"
#include "shim/cluster/version_watch.h"

namespace keelson::cluster {

// Runs on its own thread from construction to destruction. REQUIRES: the store runs all that time.
// Ends the process if the cluster version becomes newer than this server.
class Monitor {
 public:
  // `peers`: null where there are no other members. All outlive it. `watches` learns of a member
  // that differs from its quorum as of one without a leader, on any thread.
  Monitor(const Options& options, const base::Runtime& runtime, store::RunningStore& store,
          PeerServer* peers, model::EventSink& watches);

  // Call it once, before the member serves clients. See DataCheck::compare_at_start().
  absl::Status compare_at_start();

 private:
  void check_version();

  const base::Runtime& runtime_;
  model::Cluster& cluster_;
  base::Waiter waiter_;
  HashChecks hashes_;
  VersionWatch versions_;
  std::optional<DataCheck> data_check_;  // with a peer server
  Rounds rounds_;                        // last: uses all above
};

}  // namespace keelson::cluster
