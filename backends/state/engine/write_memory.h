// Estimates the memory that applying a write takes beyond the size of its request: its response,
// and the tombstones of its deletes. So it can be rejected before it has an effect. Pure.
#pragma once

#include <cstdint>

#include "api/model/requests.h"
#include "backends/state/engine/range_eval.h"

namespace keelson::engine {

// False if it returns no key and deletes no range. It looks at no state.
bool may_need_memory(const model::Command& command);
// In bytes, for the larger branch of each transaction. REQUIRES: `state` is pinned.
int64_t write_memory(const Snapshot& state, const model::Command& command);

}  // namespace keelson::engine
