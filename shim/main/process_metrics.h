// The figures of the process, the build and the member on the metrics page.
#pragma once

#include "api/base/ids.h"
#include "api/base/metrics.h"
#include "api/model/cluster.h"
#include "shim/http/debug_vars.h"
#include "shim/main/startup.h"

namespace keelson::main {

// Registers what is known at start: etcd_server_version, feature gates, descriptors, process_*, the
// bounds of the data. REQUIRES: before anything shows the registry.
void add_process_metrics(const Startup& startup, base::Registry& registry);

// The same for /debug/vars: the command line, the descriptors' limit and what Go would call
// memstats, as far as it has a meaning here.
http::Vars process_vars();

// etcd_server_id and etcd_cluster_version, known once the member is published. `cluster` outlives
// the last look at the registry.
void add_member_metrics(model::Cluster& cluster, base::Registry& registry);

}  // namespace keelson::main
