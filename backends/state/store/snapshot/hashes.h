// Computes hashes of the whole state, one at a time, on the thread "store-slow".
#pragma once

#include <atomic>
#include <functional>

#include "api/base/done.h"
#include "api/base/executor.h"
#include "api/model/store.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/compaction/removal_gate.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"

namespace keelson::store {

class Hashes {
 public:
  struct Dependencies {
    const EngineSlot& slot;
    RemovalGate& gate;
    WakeApplier wake;
  };
  Hashes(const Environment& env, const Dependencies& deps);

  // Until then hashes are computed inline, so that the initial corruption check cannot time out.
  void start() { started_ = true; }
  void stop() { executor_.stop(); }

  // Thread-safe; as in model::Store.
  void hash(base::Done<model::HashReply> done);
  void hash_kv(Revision revision, base::Done<model::HashReply> done);

  // Call it after each batch. A compaction removes no row before its hash is known.
  void hash_pending_compaction() KEELSON_APPLY_LOCKED;

 private:
  void post(std::function<model::HashReply(engine::Engine&)> compute, base::Histogram& seconds,
            base::Done<model::HashReply> done);
  base::Duration yield_pause() const;

  const Environment env_;
  const Dependencies deps_;
  std::atomic<bool> hashing_compaction_{false};
  std::atomic<bool> started_{false};
  std::atomic<base::MonotonicTime> yield_until_{};  // see RemovalGate::begin_yield()
  base::Executor executor_;
};

}  // namespace keelson::store
