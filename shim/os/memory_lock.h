// Keeps the memory of the process out of swap.
#pragma once

#include "absl/status/status.h"

namespace keelson::os {

// Locks all present and future pages as they are touched. Fails, locking nothing, unless the
// process may lock any amount: at a finite limit, allocations would fail later. Call it at startup,
// before other threads lock memory.
absl::Status lock_all_memory();

}  // namespace keelson::os
