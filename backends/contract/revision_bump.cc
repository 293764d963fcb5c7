#include "backends/contract/revision_bump.h"

#include <algorithm>
#include <chrono>

namespace keelson::backends {

int64_t bump_for_restore(Revision revision, base::WallTime now) {
  constexpr int64_t kRevisionsPerMillisecond = 100;  // more than a store keeps up
  constexpr std::chrono::sys_days kStart = std::chrono::year(2027) / 1 / 1;
  const int64_t elapsed =
      (now.since_epoch - kStart.time_since_epoch()) / std::chrono::milliseconds(1);
  return kDefaultBump + std::max<int64_t>(kRevisionsPerMillisecond * elapsed - revision, 0);
}

}  // namespace keelson::backends
