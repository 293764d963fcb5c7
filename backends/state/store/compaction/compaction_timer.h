// Proposes the compactions that the AutoCompactor schedules, and logs them as etcd does.
#pragma once

#include <atomic>

#include "api/base/clock.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/compaction/auto_compactor.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"

namespace keelson::store {

class CompactionTimer {
 public:
  // `shared`: see AutoCompactor.
  CompactionTimer(const Environment& env, bool shared, Proposer& proposer)
      : env_(env), proposer_(proposer), schedule_(env.options.retention, shared) {}

  // When to call tick() next.
  base::MonotonicTime next() const KEELSON_APPLY_LOCKED { return schedule_.next(); }
  void tick(base::MonotonicTime now, const AutoCompactor::State& state) KEELSON_APPLY_LOCKED;

 private:
  enum class Outcome : uint8_t { kOpen, kDone, kFailed };
  void compact(base::MonotonicTime now, Revision revision) KEELSON_APPLY_LOCKED;
  // On any thread.
  void report(Revision revision, base::Duration took, base::Duration retry, model::Error error);

  const Environment env_;
  Proposer& proposer_;
  AutoCompactor schedule_ ABSL_GUARDED_BY(apply_lock);
  std::atomic<Outcome> outcome_{Outcome::kOpen};  // of the last proposal
};

}  // namespace keelson::store
