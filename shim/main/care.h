// What a member does for its cluster beside serving it: agrees with the others on the version, and
// compares the data of all.
#pragma once

#include "shim/cluster/hash_checks.h"
#include "shim/cluster/rounds.h"
#include "shim/cluster/version_watch.h"
#include "shim/main/peers.h"
#include "shim/main/serve.h"

namespace keelson::main {

// From construction to destruction, on a thread of its own. REQUIRES: the store runs all that time.
class Care {
 public:
  // `peers`: null where there are no other members. All outlive it.
  Care(const ServeOptions& options, const Runtime& runtime, store::RunningStore& store,
       Peers* peers);

 private:
  void look_at_version();

  const Runtime& runtime_;
  const CheckOptions checks_;
  model::Cluster& cluster_;
  cluster::Waiter waiter_;
  cluster::HashChecks hashes_;
  cluster::VersionWatch versions_;
  cluster::Rounds rounds_;  // last: uses all above
};

}  // namespace keelson::main
