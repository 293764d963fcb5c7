// Automatic compaction in motion: asks the schedule, proposes what it says and logs it as etcd
// does.
#pragma once

#include <atomic>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/compaction/auto_compactor.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

// Moved with the turn.
class CompactionTimer {
 public:
  CompactionTimer(Retention retention, bool shared, base::Clock& clock, base::Logger& logger,
                  Propose propose);

  // When to call tick() next.
  base::MonotonicTime next() const KEELSON_WITH_TURN { return schedule_.next(); }
  void tick(base::MonotonicTime now, const AutoCompactor::State& state) KEELSON_WITH_TURN;

 private:
  enum class Outcome : uint8_t { kOpen, kDone, kFailed };
  void compact(base::MonotonicTime now, Revision revision) KEELSON_WITH_TURN;
  // Of the last one, on any thread.
  void tell(Revision revision, base::Duration took, base::Duration retry, model::Error error);

  const Retention retention_;
  base::Clock& clock_;
  base::Logger& logger_;
  const Propose propose_;
  AutoCompactor schedule_ KEELSON_OF_TURN;
  std::atomic<Outcome> outcome_{Outcome::kOpen};  // of the last one, set on any thread
};

}  // namespace keelson::store
