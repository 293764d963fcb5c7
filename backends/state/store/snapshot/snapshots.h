// Snapshots for clients: the published state as a database file, made while it is read.
//
// The state is pinned meanwhile, so what a receiver may hold back is bounded: it reads on, or it is
// given up.
#pragma once

#include <memory>

#include "api/base/executor.h"
#include "api/model/store.h"
#include "backends/contract/state_reader.h"
#include "backends/state/store/common.h"
#include "backends/state/store/compaction/removal.h"

namespace keelson::store {

class Snapshots final : public backends::StateReader {
 public:
  Snapshots(Common& common, Removal& removal);

  void give(std::shared_ptr<model::SnapshotReceiver> receiver);  // thread-safe
  void stop();  // waits for those under way, which end once Common::stopped is set
  absl::Status read_state(Visitor visit) override;

 private:
  // The second argument says why the state must be released, or kNone.
  using PinnedVisitor =
      absl::FunctionRef<void(const backends::CheckpointSource&, absl::FunctionRef<model::Error()>)>;
  // False, without calling `visit`, while the keys are released.
  bool with_pinned_state(PinnedVisitor visit);
  void run(model::SnapshotReceiver& receiver);
  bool near_quota();
  bool in_the_way(const engine::Engine& pinned);

  Common& common_;
  Removal& removal_;
  base::Executor executor_;  // a thread for each snapshot, since it waits for its client
};

}  // namespace keelson::store
