// Checks a cluster whose quorum is never in trouble: writes continue, and a member that falls
// behind reports that it has no leader, which is what makes its clients go elsewhere.
#pragma once

#include <map>

#include "tests/sim/world.h"

namespace keelson::sim {

class AvailabilityChecker {
 public:
  explicit AvailabilityChecker(World& world) : world_(world) {}
  // REQUIRES: clients write until then.
  void check_until(base::Duration end);

 private:
  struct Progress {
    Revision revision = 0;
    base::Duration since{0};
  };
  bool stalled(Progress& progress, Revision revision) const;

  World& world_;
  Progress cluster_;
  std::map<int, Progress> members_;
};

}  // namespace keelson::sim
