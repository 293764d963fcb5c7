#include "shim/cluster/version_watch.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "api/base/etcd_version.h"
#include "shim/cluster/leading.h"

namespace keelson::cluster {

using model::Error;

std::vector<MemberVersion> VersionWatch::versions() {
  // Each of a member's URLs has that much time.
  return parts_.waiter
      .get<std::vector<MemberVersion>>(4 * parts_.patience,
                                       [&](auto done) { parts_.versions(std::move(done)); })
      .value_or(std::vector<MemberVersion>());
}

void VersionWatch::agree() {
  const std::string now = parts_.cluster.cluster_version();
  // etcd members erase the target when they cancel. A downgrade only completes once no member of
  // this version is left, so one that ended during the life of this process was cancelled.
  // A joining member may replay downgrades from before it was added, which do not count.
  const bool added = std::ranges::count(parts_.cluster.members(), parts_.cluster.local_id(),
                                        &model::Member::id) != 0;
  model::Downgrade downgrade = parts_.cluster.downgrade();
  if (downgrade.enabled && added) seen_target_ = downgrade.target;
  if (downgrade.target.empty()) downgrade.target = seen_target_;
  // The first version belongs to the start (store::MemberOptions::first_version).
  if (!leads(parts_.store, parts_.cluster) || now.empty()) return;
  const std::optional<base::Version> next =
      next_version(base::parse_version(now), downgrade, versions(), parts_.upgrade);
  if (!next) {
    KEELSON_LOG(parts_.logger, kDebug, "the cluster version needs no update", {"version", now});
    return;
  }
  const std::string text = next->text();
  KEELSON_LOG(parts_.logger, kInfo, "updating cluster version using v3 API", {"from", now},
              {"to", text});
  const Error error = propose(parts_.store, parts_.waiter, parts_.patience, set_version(text));
  if (error == Error::kNone) {
    KEELSON_LOG(parts_.logger, kInfo, "cluster version is updated", {"cluster-version", text});
  } else {
    KEELSON_LOG(parts_.logger, kWarn, "failed to update cluster version",
                {"error", model::text_of(error)});
  }
}

void VersionWatch::end_downgrade() {
  const model::Downgrade downgrade = parts_.cluster.downgrade();
  const std::optional<base::Version> target = base::parse_version(downgrade.target);
  if (!downgrade.enabled || !target || !leads(parts_.store, parts_.cluster)) return;
  const std::vector<MemberVersion> all = versions();
  if (all.empty() || !all_run(*target, all)) return;
  KEELSON_LOG(parts_.logger, kInfo, "the cluster has been downgraded",
              {"cluster-version", downgrade.target});
  model::Command done;
  done.body = model::DowngradeInfoSetRequest{};
  const Error error = propose(parts_.store, parts_.waiter, parts_.patience, std::move(done));
  if (error == Error::kNone) return;
  KEELSON_LOG(parts_.logger, kWarn, "failed to cancel downgrade", {"error", model::text_of(error)});
}

model::Command set_version(std::string version) {
  model::Command out;
  out.storage = std::make_unique<std::string>(std::move(version));
  out.body = model::ClusterVersionSetRequest{*out.storage};
  return out;
}

absl::Status check_cluster_version(const std::string& cluster_version) {
  const std::optional<base::Version> cluster = base::parse_version(cluster_version);
  const base::Version own = *base::parse_version(base::kEtcdVersion);
  if (!cluster || *cluster <= own) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "invalid downgrade; server version is lower than determined cluster version: the server is " +
      own.text() + ", the cluster is " + cluster->text());
}

}  // namespace keelson::cluster
