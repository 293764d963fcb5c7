// Asks members for their current state, with requests that etcd answers too. The members are asked
// at once. Blocks; not for an I/O thread.
#pragma once

#include <functional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/base/clock.h"
#include "api/base/waiter.h"
#include "raft/peer/request.h"
#include "shim/cluster/hash_calls.h"

namespace keelson::cluster {

// Calls its argument with a client for the peers. False without that call if there is no network.
using WithClient = std::function<bool(absl::FunctionRef<void(const peer::Client&)>)>;

// `client` outlives the result.
WithClient always_with(base::HttpClient& client);

struct PeerCalls {
  WithClient with_client;
  const base::Waiter& waiter;  // its stop() ends the calls
  ClusterId cluster;
  base::Duration read_timeout;
  base::Duration hash_timeout;  // a large store is hashed for a long time
};

// Has each member do a linearizable read. Returns those that did, and so have applied every write
// that was committed before the call.
std::vector<model::Member> read_linearizably_on(const PeerCalls& calls,
                                                const std::vector<model::Member>& members);

// The hash of each member's newest revision, or else of `revision`. Members that send none are left
// out.
std::vector<MemberHash> fetch_current_hashes(const PeerCalls& calls,
                                             const std::vector<model::Member>& members,
                                             Revision revision = 0);

}  // namespace keelson::cluster
