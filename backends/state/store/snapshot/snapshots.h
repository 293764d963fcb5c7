// Streams the published state to clients as a database file, and lends it to backups.
//
// The state is pinned meanwhile, which delays compaction. So a download is aborted if its client
// stops reading, or if memory or space runs short. Thread-safe.
#pragma once

#include <memory>

#include "api/base/executor.h"
#include "api/model/store.h"
#include "backends/contract/state_reader.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/compaction/removal_gate.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/local_member.h"

namespace keelson::store {

class Snapshots final : public backends::StateReader {
 public:
  struct Dependencies {
    const LocalMember& member;
    const EngineSlot& slot;
    RemovalGate& gate;
    const backends::Storage& storage;
  };
  Snapshots(const Environment& env, const Dependencies& deps);

  void send(std::shared_ptr<model::SnapshotReceiver> receiver);  // see model::Store::snapshot()
  // Waits for the downloads, which end once the member has stopped.
  void stop() { executor_.stop(); }
  absl::Status read_state(Visitor visit) override;

 private:
  // The second argument says why the state must be released, or kNone.
  using PinnedVisitor =
      absl::FunctionRef<void(const backends::CheckpointSource&, absl::FunctionRef<model::Error()>)>;
  // False, without calling `visit`, while the keys are released.
  bool with_pinned_state(PinnedVisitor visit);
  void run(model::SnapshotReceiver& receiver);
  bool space_is_short();
  bool memory_is_short(const engine::Engine& pinned);

  const Environment env_;
  const Dependencies deps_;
  base::Executor executor_;  // a thread for each snapshot, since it waits for its client
};

}  // namespace keelson::store
