// Keeps the cluster's version at what its members can do, and ends a downgrade that is done.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/log.h"
#include "api/base/waiter.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "shim/cluster/versions.h"

namespace keelson::cluster {

// Of all members, this one included.
using AskVersions = std::function<void(base::Done<std::vector<MemberVersion>>)>;

// All outlive the watch.
struct VersionWatchParts {
  model::Store& store;
  model::Cluster& cluster;
  AskVersions versions;
  base::Waiter& waiter;
  base::Logger& logger;
  base::Duration patience;  // of one question or proposal
  bool upgrade = false;     // see next_version()
};

// Blocks; one thread. Both do nothing while this member does not lead.
class VersionWatch {
 public:
  // etcd's.
  static constexpr base::Duration kEvery = std::chrono::seconds(4);

  explicit VersionWatch(VersionWatchParts parts) : parts_(std::move(parts)) {}
  void agree();
  void end_downgrade();

 private:
  std::vector<MemberVersion> versions();

  const VersionWatchParts parts_;
  std::string seen_target_;  // of the last downgrade that agree() saw enabled
};

model::Command set_version(std::string version);

// Fails if the cluster version is newer than this server.
absl::Status check_cluster_version(const std::string& cluster_version);

}  // namespace keelson::cluster
