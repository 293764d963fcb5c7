// HashKV between members, by which they find out that one has other data than the rest: as etcd's
// do, at the peer port (GET /members/hashkv).
#pragma once

#include <string>
#include <vector>

#include "api/base/done.h"
#include "api/base/http.h"
#include "api/base/http_client.h"
#include "api/base/ids.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "raft/peer/request.h"

namespace keelson::cluster {

// `others` answers all other pages. All outlive the handler.
base::HttpHandler hash_page(model::Store& store, model::Cluster& cluster, base::HttpHandler others);

struct HashQuestion {
  ClusterId cluster;
  Revision revision = 0;                              // 0: the newest of whoever is asked
  base::Duration patience = std::chrono::seconds(7);  // a large store is read for a while
};

struct PeerHash : model::HashReply {
  std::string auth_summary = {};  // see below; "" from etcd and from releases up to 0.5.0
};

// The answer of one member. Errors are kCompacted and kFutureRev, as the member says, and kTimeout
// for anything but a hash.
struct MemberHash {
  model::Member member;
  PeerHash reply;
};

// Changes with every change of users and roles, and when auth is turned on or off. HashKV covers
// none of these.
std::string auth_summary(model::Store& store);

// Asks all at once. `done` gets one answer for each; `client` outlives that.
void ask_for_hashes(const peer::Client& client, const std::vector<model::Member>& members,
                    const HashQuestion& question, base::Done<std::vector<MemberHash>> done);

}  // namespace keelson::cluster
