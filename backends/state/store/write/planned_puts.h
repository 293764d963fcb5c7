// Predicts what a command adds to the store, for the prefix quotas. Thread-safe.
#pragma once

#include "absl/container/inlined_vector.h"
#include "api/model/prefix_quotas.h"
#include "api/model/requests.h"
#include "backends/state/engine/engine.h"

namespace keelson::store {

using PlannedPuts = absl::InlinedVector<model::PlannedPut, 1>;

// Each key that the command may put, once, with its largest value. Both branches of a transaction
// count, since the choice is made only at apply. The result points into the command. Without an
// `engine`, no key is taken to exist.
PlannedPuts planned_puts(const model::Command& command, const engine::Engine* engine);

}  // namespace keelson::store
