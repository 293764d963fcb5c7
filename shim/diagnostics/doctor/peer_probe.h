// Measures the peers with /version and /raft/probing, which etcd answers too, and asks about their
// disks.
#pragma once

#include <vector>

#include "api/base/runtime.h"
#include "api/base/waiter.h"
#include "backends/contract/log.h"
#include "shim/cluster/options.h"
#include "shim/diagnostics/doctor/facts.h"

namespace keelson::diagnostics {

// Sets PeerFacts::probe and disk_blocked. It makes new connections, which shows whether the present
// TLS files work. All peers are asked at once; blocks for some seconds if one does not respond, or
// until `waiter` is stopped.
void probe_peers(const cluster::Options& options, const backends::Identity& self,
                 const base::Runtime& runtime, base::Waiter& waiter, std::vector<PeerFacts>& peers);

}  // namespace keelson::diagnostics
