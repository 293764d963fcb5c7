// Leases between members: only the leader knows for how long each has to live, so another member
// that is asked to renew one, or for its time, asks the leader at its peer port, as etcd's do
// (POST /leases and /leases/internal).
#pragma once

#include "api/base/done.h"
#include "api/base/http.h"
#include "api/base/http_client.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "backends/store/membership/member_options.h"

namespace keelson::main {

// The leader's side. `others` answers what is not about leases. All outlive the handler.
base::HttpHandler lease_pages(model::Store& store, model::Cluster& cluster,
                              base::HttpHandler others);

// The other side, as store::MemberOptions::ask_lease wants it. `client` outlives the answer.
void ask_for_lease(base::HttpClient& client, const model::Member& leader,
                   const store::LeaseQuestion& question, base::Done<model::LeaseReply> done);

}  // namespace keelson::main
