// The cluster information that peers request outside of Raft. The state machine provides it.
#pragma once

#include <string>

#include "api/base/done.h"

namespace keelson::peer {

struct Downgrade {
  std::string error;  // etcd's error text if the read failed, otherwise empty
  bool enabled = false;
};

// Thread-safe and non-blocking. Called on I/O threads.
class ClusterView {
 public:
  virtual ~ClusterView() = default;
  // The members in etcd's JSON format: an array sorted by ID, without a trailing newline.
  virtual std::string members_json() = 0;
  // For example "3.7.0". Empty until the cluster has agreed on a version.
  virtual std::string cluster_version() = 0;
  // For example "3.7.0". Empty if the storage has no version yet.
  virtual std::string storage_version() = 0;
  // Reports whether a downgrade is in progress, using a linearizable read.
  virtual void downgrade(base::Done<Downgrade> done) = 0;
};

}  // namespace keelson::peer
