// By how much a revision is bumped, unless the operator gives an amount. Pure.
#pragma once

#include <cstdint>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::backends {

// Far more revisions than a failover loses, or than a cluster writes between a restore point and
// its failure.
inline constexpr int64_t kDefaultBump = 1'000'000'000;

// By how much to bump a snapshot at `revision`, of whose store nothing else is known. The result
// grows with the time, so a second restore of the snapshot goes beyond the first.
int64_t bump_for_restore(Revision revision, base::WallTime now);

}  // namespace keelson::backends
