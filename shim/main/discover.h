// Finds the initial members of the cluster: by --initial-cluster, or where --discovery-* say.
#pragma once

#include "absl/status/status.h"
#include "api/base/digest.h"
#include "api/base/log.h"
#include "shim/config/config.h"
#include "shim/main/serve.h"

namespace keelson::main {

// Sets `initial_members`, `joins` and what discovery implies in `out`, which serve_options() has
// filled. At a first start it blocks until discovery is complete and this member's names resolve.
// Fails if discovery does, or if the initial cluster does not have this member with its own
// addresses.
absl::Status discover(config::Config config, base::Digests& digests, base::Logger& logger,
                      ServeOptions& out);

}  // namespace keelson::main
