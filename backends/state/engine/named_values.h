// Finds the values that a write needs by their keys, so that they can be read before it is applied.
// Pure; any thread, as long as the state is pinned.
#pragma once

#include <vector>

#include "api/model/requests.h"
#include "backends/state/engine/range_eval.h"

namespace keelson::engine {

// The evicted records whose values the command returns, compares or keeps, in either branch of a
// transaction. Key ranges are left out.
std::vector<const model::Record*> named_evicted_values(const Snapshot& state,
                                                       const model::Command& command);

}  // namespace keelson::engine
