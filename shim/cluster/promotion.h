// Forwards learner promotions to the leader, which alone knows whether the learner has caught up.
// The protocol is etcd's: POST /members/promote/ID on the peer port. Thread-safe.
#pragma once

#include "api/base/done.h"
#include "api/base/http.h"
#include "api/base/http_client.h"
#include "api/model/cluster.h"
#include "api/model/store.h"

namespace keelson::cluster {

// The leader's side; responds with 404 to other paths. Both arguments outlive the handler.
base::HttpHandler promotion_handler(model::Store& store, model::Cluster& cluster);

// The follower's side. `client` outlives the response.
void forward_promotion(base::HttpClient& client, const model::Member& leader, MemberId learner,
                       base::Done<model::Error> done);

}  // namespace keelson::cluster
