// The least amount by which a revision is bumped, unless the operator gives one.
#pragma once

#include <cstdint>

namespace keelson::backends {

// Far more revisions than a failover loses, or than a cluster writes between a restore point and
// its failure.
inline constexpr int64_t kDefaultBump = 1'000'000'000;

}  // namespace keelson::backends
