// Reads that wait until an entry is applied, or until the log can be asked again.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/base/clock.h"
#include "api/base/ids.h"
#include "api/base/mutex.h"
#include "api/model/errors.h"

namespace keelson::store {

struct WaitingRead {
  Index index;
  uint64_t installs = 0;  // the index is one of the state that so many installations led to
  base::MonotonicTime started;
  absl::AnyInvocable<void(model::Error) &&> done;
};

// Thread-safe.
class ReadWaiters {
 public:
  // The caller must look once more whether `index` is applied by now, and then call take().
  void add(WaitingRead read);
  // Taken out, for the caller to answer. Costs one atomic load when there is nothing.
  // `installs`: as many have been done, read before `applied`.
  std::vector<WaitingRead> take(Index applied, uint64_t installs) {
    if (applied.value() < lowest_.load(std::memory_order_seq_cst)) return {};
    return take_slowly(applied, installs);
  }
  // A read whose barrier failed: no entry ends its waiting, but take_held(), expire() and
  // take_all(). Its index is ignored.
  void hold(WaitingRead read);
  std::vector<WaitingRead> take_held();
  std::vector<WaitingRead> expire(base::MonotonicTime limit);
  std::vector<WaitingRead> take_all();

 private:
  template <class Predicate>
  std::vector<WaitingRead> take_if(Predicate&& predicate);
  std::vector<WaitingRead> take_slowly(Index applied, uint64_t installs);

  static constexpr uint64_t kNone = std::numeric_limits<uint64_t>::max();
  base::Mutex mutex_;
  std::vector<WaitingRead> reads_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> lowest_{kNone};
};

}  // namespace keelson::store
