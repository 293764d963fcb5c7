// Tells watchers that the log has lost its leader, once it has had none for three election
// timeouts, and that there is one again. Streams that asked for a leader end by it.
#pragma once

#include <optional>

#include "api/base/clock.h"
#include "backends/store/apply/turn.h"
#include "backends/store/common.h"

namespace keelson::store {

// Moved with the turn.
class LeaderWatch {
 public:
  explicit LeaderWatch(Common& common) : common_(common) {}
  // True while there is a leader.
  bool look(base::MonotonicTime now) KEELSON_WITH_TURN {
    const bool present = common_.leader != 0;
    if (present) {
      absent_since_.reset();
    } else if (!absent_since_) {
      absent_since_ = now;
    }
    const bool lost = !present && now - *absent_since_ >= 3 * common_.options.election_timeout;
    if (lost == common_.leader_lost || (!lost && !present)) return present;
    common_.leader_lost = lost;
    if (common_.sink != nullptr) common_.sink->on_leader(!lost);
    return present;
  }

 private:
  Common& common_;
  std::optional<base::MonotonicTime> absent_since_;
};

}  // namespace keelson::store
