// What a member without data checks with the peers of --initial-cluster before it writes anything:
// that it has never run under its ID, and that it can work with their version.
//
// For the main thread; both functions block.
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/log.h"
#include "shim/main/peers.h"
#include "shim/main/serve.h"

namespace keelson::main {

// --initial-cluster-state=new. Waits without a limit until a quorum of the initial members is up.
absl::Status await_bootstrap(const ServeOptions& options, const Runtime& runtime,
                             const Peers& server);

// --initial-cluster-state=existing: the identity under which this member was added. Retries for
// 30 s while no peer responds, and as long again for names that do not resolve.
absl::StatusOr<backends::Identity> find_place(const ServeOptions& options, const Runtime& runtime);

}  // namespace keelson::main
