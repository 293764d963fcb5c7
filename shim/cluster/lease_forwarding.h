// Forwards lease renewals and TTL requests to the leader, which alone tracks expiry. The protocol
// is etcd's: POST /leases and /leases/internal on the peer port. Thread-safe.
#pragma once

#include "api/base/done.h"
#include "api/base/http.h"
#include "api/base/http_client.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "backends/state/store/membership/member_options.h"
#include "raft/peer/request.h"

namespace keelson::cluster {

// The leader's side; `others` handles all other paths. The references outlive the handler.
base::HttpHandler lease_handler(model::Store& store, model::Cluster& cluster,
                                base::HttpHandler others);

// The follower's side. `client` outlives the response.
void forward_lease_request(const peer::Client& client, const model::Member& leader,
                           const store::LeaseQuestion& request, base::Done<model::LeaseReply> done);

}  // namespace keelson::cluster
