// What every service needs, made by main. All references outlive the services.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/etcd_version.h"
#include "api/base/limits.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/model/cluster.h"
#include "api/model/store.h"

namespace keelson::auth {
class Authenticator;
}
namespace keelson::scheduler {
class Scheduler;
}

namespace keelson::rpc {

struct ServiceContext {
  model::Store& store;
  model::Cluster& cluster;
  base::Limits limits;
  base::Clock& clock;
  base::Logger& logger;
  base::Registry& metrics;
  base::Digests& digests;  // of snapshots
  // Null: no credentials are valid, and the Auth service cannot be added.
  auth::Authenticator* authenticator = nullptr;
  scheduler::Scheduler* scheduler = nullptr;  // null: requests are served as they come
  // Snapshots that clients are reading.
  std::shared_ptr<std::atomic<int>> open_snapshots = std::make_shared<std::atomic<int>>(0);
  std::string status_version{base::kEtcdVersion};  // --emulated-etcd-version
};

}  // namespace keelson::rpc
