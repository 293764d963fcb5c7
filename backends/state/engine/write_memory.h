// Estimates the memory that applying a write takes beyond the size of its request: its response,
// the tombstones of its deletes, and the values that it copies. So it can be rejected before it has
// an effect. Pure.
#pragma once

#include "api/model/requests.h"
#include "backends/state/engine/engine_options.h"
#include "backends/state/engine/range_eval.h"

namespace keelson::engine {

// False if it has only plain puts. It looks at no state.
bool may_need_memory(const model::Command& command);
// Whether it has a put with ignore_value, which may write far more than the request's size.
bool copies_values(const model::Command& command);
// For the larger branch of each transaction. REQUIRES: `state` is pinned.
WriteMemory write_memory(const Snapshot& state, const model::Command& command);

}  // namespace keelson::engine
