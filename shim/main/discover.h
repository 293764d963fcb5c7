// Finds the initial members of the cluster: by --initial-cluster, or where --discovery-* say.
#pragma once

#include "absl/status/status.h"
#include "api/base/digest.h"
#include "api/base/log.h"
#include "shim/main/startup.h"

namespace keelson::main {

// Sets `initial_members`, `listed_peers`, `joins` and what discovery implies in `out`.
// At a first start it blocks until discovery is complete and this member's names resolve.
// Fails if discovery does, or if the initial cluster does not have this member with its own
// addresses.
absl::Status discover(base::Digests& digests, base::Logger& logger, Startup& out);

}  // namespace keelson::main
