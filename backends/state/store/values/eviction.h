// Keeps the values in memory within the limit, and raises the CORRUPT alarm if one cannot be read.
#pragma once

#include "api/base/clock.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/write/propose.h"

namespace keelson::store {

class ValueWatch {
 public:
  ValueWatch(Common& common, Propose propose);

  // After each batch. True if there is more to evict at once.
  bool slice() KEELSON_WITH_TURN;
  // Whether entries must wait, because the memory limit is taken by values that can be evicted
  // soon. Proposals then queue up to their own limit, and a follower's leader slows down.
  bool holds_entries() KEELSON_WITH_TURN;

 private:
  void raise_alarm() KEELSON_WITH_TURN;

  Common& common_;
  const Propose propose_;
  bool evicting_ KEELSON_OF_TURN = false;  // what slice() returned last
  base::MonotonicTime next_alarm_ KEELSON_OF_TURN;
};

}  // namespace keelson::store
