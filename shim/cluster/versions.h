// The versions that members run, and which one the cluster has by them: etcd's rules, so that a
// cluster that is upgraded or downgraded member by member does nothing that one of them cannot.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/http_client.h"
#include "api/base/version.h"
#include "api/model/cluster.h"
#include "raft/peer/request.h"

namespace keelson::cluster {

struct MemberVersion {
  MemberId member;
  std::optional<base::Version> server;   // none: it did not answer
  std::optional<base::Version> cluster;  // none: nor does it know one
};

// Of this process, which needs not be asked.
MemberVersion own_version(model::Cluster& cluster);

// Asks all at once (GET /version). `client` outlives the answers.
void ask_for_versions(const peer::Client& client, const std::vector<model::Member>& members,
                      base::Duration patience, base::Done<std::vector<MemberVersion>> done);

// --- pure ---

// The version that a cluster should get, of whose members all are in `versions`; none: it keeps its
// own. Without one it gets the lowest of all members, or 3.0 when one does not answer; later it
// follows them up, and down only to the target of a downgrade. At 3.6 it stays: that is what an
// etcd 3.6 has left, which could not take over again. It goes to 3.7 under an etcd 3.7 leader, or
// after a cancelled downgrade, which is one that is disabled but still has a target, or with
// `upgrade`.
std::optional<base::Version> next_version(std::optional<base::Version> cluster,
                                          const model::Downgrade& downgrade,
                                          const std::vector<MemberVersion>& versions,
                                          bool upgrade = false);

// Whether every member runs the target of a downgrade.
bool all_run(const base::Version& target, const std::vector<MemberVersion>& versions);

// Whether this server may join these members: at least one has a cluster version that it knows, and
// none another. In the middle of a downgrade that is the next newer version only.
bool may_join(bool downgrading, const std::vector<MemberVersion>& versions);

// The one version to which a cluster can be downgraded.
base::Version below(const base::Version& cluster);

}  // namespace keelson::cluster
