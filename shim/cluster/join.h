// What a member without data checks with the peers of --initial-cluster before it writes anything:
// that it has never run under its ID, that it can work with their version, and that it would not
// store in plaintext what they encrypt.
//
// For the main thread; both functions block.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/runtime.h"
#include "backends/contract/log.h"
#include "shim/cluster/options.h"
#include "shim/cluster/peer_server.h"

namespace keelson::cluster {

// Whether two lists of peer URLs resolve to the same addresses.
using SameUrls = absl::FunctionRef<absl::StatusOr<bool>(const std::vector<std::string>&,
                                                        const std::vector<std::string>&)>;

// --initial-cluster-state=new, where `self` follows from the flags. Waits without a limit until a
// quorum of the initial members is up.
absl::Status await_bootstrap(const Options& options, const base::Runtime& runtime,
                             const PeerServer& server, const backends::Identity& self);

// --initial-cluster-state=existing: the identity under which this member was added. Retries for
// 30 s while no peer responds.
absl::StatusOr<backends::Identity> join_existing(const Options& options,
                                                 const base::Runtime& runtime, SameUrls same_urls);

}  // namespace keelson::cluster
