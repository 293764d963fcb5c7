// Snapshots for clients: the published state as a database file, made while it is read.
//
// The state is pinned meanwhile, so what a receiver may hold back is bounded: it reads on, or it is
// given up.
#pragma once

#include <memory>

#include "api/model/store.h"
#include "backends/store/common.h"
#include "backends/store/compaction/removal.h"
#include "backends/store/snapshot/snapshot_threads.h"

namespace keelson::store {

class Snapshots {
 public:
  Snapshots(Common& common, Removal& removal);

  void give(std::shared_ptr<model::SnapshotReceiver> receiver);  // thread-safe
  void stop();  // waits for those under way, which end once Common::stopped is set

 private:
  void run(model::SnapshotReceiver& receiver);
  bool in_the_way(const engine::Engine& pinned);

  Common& common_;
  Removal& removal_;
  SnapshotThreads threads_;
};

}  // namespace keelson::store
