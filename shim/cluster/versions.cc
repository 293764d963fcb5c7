#include "shim/cluster/versions.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/base/etcd_version.h"
#include "api/base/waiter.h"

namespace keelson::cluster {

namespace {
using base::Version;

// Of every cluster at first: the oldest that speaks this API.
constexpr Version kOldest{3, 0};
// Left as it is: docs/operating/migration.md promises the way back.
constexpr Version kKept{3, 6};

const Version kOwn = *base::parse_version(base::kEtcdVersion);

std::optional<Version> version_in(const nlohmann::json& answer, const char* name) {
  const auto found = answer.find(name);
  if (found == answer.end() || !found->is_string()) return std::nullopt;
  return base::parse_version(found->get<std::string>());
}

MemberVersion read_answer(MemberId member, const base::HttpResult& result) {
  MemberVersion out{member, std::nullopt, std::nullopt};
  if (!result.error.empty() || result.response.status != 200) return out;
  const nlohmann::json answer = nlohmann::json::parse(result.response.body, nullptr, false);
  if (!answer.is_object()) return out;
  out.server = version_in(answer, "etcdserver");
  out.cluster = version_in(answer, "etcdcluster");
  return out;
}

// None when a member did not answer.
std::optional<Version> lowest(const std::vector<MemberVersion>& versions) {
  std::optional<Version> out;
  for (const MemberVersion& each : versions) {
    if (!each.server) return std::nullopt;
    out = out ? std::min(*out, *each.server) : *each.server;
  }
  return out;
}
}  // namespace

MemberVersion own_version(model::Cluster& cluster) {
  return {cluster.local_id(), kOwn, base::parse_version(cluster.cluster_version())};
}

void ask_for_versions(const peer::Client& client, const std::vector<model::Member>& members,
                      base::Duration patience, base::Done<std::vector<MemberVersion>> done) {
  std::vector<base::Done<MemberVersion>> each =
      base::gather<MemberVersion>(members.size(), std::move(done));
  for (size_t i = 0; i < members.size(); ++i) {
    peer::Request question;
    question.path = "/version";
    question.timeout = patience;
    peer::request_with_failover(
        client, members[i].peer_urls, std::move(question),
        [id = members[i].id, answer = std::move(each[i])](const base::HttpResult& result) mutable {
          std::move(answer)(read_answer(id, result));
        });
  }
}

std::optional<Version> next_version(std::optional<Version> cluster,
                                    const model::Downgrade& downgrade,
                                    const std::vector<MemberVersion>& versions, bool upgrade) {
  const std::optional<Version> least = lowest(versions);
  if (!cluster) return least.value_or(kOldest);
  if (!least) return std::nullopt;
  if (downgrade.enabled) {
    const std::optional<Version> target = base::parse_version(downgrade.target);
    const bool possible = target && *target == below(*cluster) && *least >= *target;
    return possible ? target : std::nullopt;
  }
  const bool cancelled = !downgrade.target.empty();
  if (*cluster == kKept && !cancelled && !upgrade) return std::nullopt;
  const bool higher = cluster->major == least->major && *cluster < *least;
  return higher ? least : std::nullopt;
}

bool all_run(const Version& target, const std::vector<MemberVersion>& versions) {
  return std::ranges::all_of(versions,
                             [&](const MemberVersion& each) { return each.server == target; });
}

bool may_join(bool downgrading, const std::vector<MemberVersion>& versions) {
  const Version newest{kOwn.major, kOwn.minor + (downgrading ? 1 : 0)};
  const Version oldest = downgrading ? newest : kOldest;
  bool known = false;
  for (const MemberVersion& each : versions) {
    if (!each.cluster) continue;
    if (*each.cluster < oldest || *each.cluster > newest) return false;
    known = true;
  }
  return known;
}

Version below(const Version& cluster) {
  return {cluster.major, cluster.minor - 1};
}

}  // namespace keelson::cluster
