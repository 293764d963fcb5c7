// The informational endpoints of the peer port: /version, /members, /downgrade/enabled and
// /raft/probing. Members use them to join, to agree on the cluster version and to measure latency.
#pragma once

#include "api/base/clock.h"
#include "api/base/http.h"
#include "api/base/ids.h"
#include "raft/peer/cluster_view.h"

namespace keelson::peer {

// All must outlive the handler.
struct InfoDependencies {
  ClusterId cluster;
  ClusterView& view;
  const base::Clock& clock;
};

// `fallback` serves all other paths, such as /leases, /leases/internal, /members/promote/ID and
// /members/hashkv. If it is null, they return 404.
base::HttpHandler info_handler(InfoDependencies deps, base::HttpHandler fallback);

}  // namespace keelson::peer
