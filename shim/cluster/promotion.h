// Forwards learner promotions to the leader, which alone knows whether the learner has caught up.
// The protocol is etcd's: POST /members/promote/ID on the peer port. Thread-safe.
#pragma once

#include <functional>
#include <string>

#include "api/base/done.h"
#include "api/base/http.h"
#include "api/base/http_client.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "raft/peer/request.h"

namespace keelson::cluster {

// Calls `done` with kNone if the token, which may be empty, is of a user with the root role.
using RequireRoot = std::function<void(std::string token, base::Done<model::Error> done)>;

// The leader's side; responds with 404 to other paths. While auth is enabled, the Authorization
// header must pass `require_root`; if that is empty, none does. The references outlive the handler.
base::HttpHandler promotion_handler(model::Store& store, model::Cluster& cluster,
                                    RequireRoot require_root);

// The follower's side. `client` outlives the response.
void forward_promotion(const peer::Client& client, const model::Member& leader,
                       const model::MembershipChange& promotion, base::Done<model::Error> done);

}  // namespace keelson::cluster
