// Paces lists, snapshots and the history of watches while small requests are delayed. Encrypting
// and sending is most of their cost. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "shim/scheduler/congestion.h"

namespace keelson::scheduler {

class Bandwidth {
 public:
  // Bytes per second of each caller: it gets `max_rate` while any small requests are slow, and down
  // to `min_rate` while those of bystanders are. `congestion` must outlive it.
  Bandwidth(double min_rate, double max_rate, Congestion& congestion)
      : min_rate_(min_rate), max_rate_(max_rate), congestion_(congestion) {}

  // Counts bytes that were sent, and returns how long that transfer must pause. The transfers of
  // one caller take turns.
  base::Duration charge(CallerId caller, size_t bytes, base::MonotonicTime now);

 private:
  struct Share {
    double rate = 0;
    Feedback feedback = {};
    base::MonotonicTime paid_until = {};
  };

  double lowest_rate(base::MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const double min_rate_, max_rate_;
  Congestion& congestion_;
  base::Mutex mutex_;
  absl::flat_hash_map<CallerId, Share> shares_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime next_cleanup_ ABSL_GUARDED_BY(mutex_);
  struct {
    base::MonotonicTime time;
    int64_t requests = 0;
    double per_second = 0;
  } bystanders_ ABSL_GUARDED_BY(mutex_);  // as last sampled
};

}  // namespace keelson::scheduler
