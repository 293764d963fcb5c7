// Cluster bootstrap: the identity and first entries of a new member, and the entries of
// --force-new-cluster. Pure.
#pragma once

#include <string>
#include <vector>

#include "backends/contract/roster.h"
#include "backends/native/options.h"
#include "backends/native/startup/member_id.h"
#include "raft/core/log.h"

namespace keelson::native {

struct BootstrapPlan {
  Metadata metadata;
  std::vector<model::Member> members;  // ascending by ID; empty when joining a cluster
};

// Derives the IDs from the initial cluster, or takes them from NativeOptions::joins.
BootstrapPlan plan_bootstrap(const NativeOptions& options, base::Digests& digests);

// The configuration changes that start the log, committed without an election as in etcd. They are
// byte-identical on all members.
std::vector<core::Entry> bootstrap_entries(const BootstrapPlan& plan);

// The configuration changes, starting at `first`, that make `self` a voter and the only member.
// Empty if it already is.
std::vector<core::Entry> force_new_cluster_entries(const backends::Roster& roster, MemberId self,
                                                   core::Position first);

}  // namespace keelson::native
