// The published state as a checkpoint, whose rows stay while it is read.
#pragma once

#include <memory>

#include "backends/contract/checkpoint.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/compaction/removal_gate.h"

namespace keelson::store {

// Thread-safe. Compaction removes none of its rows before the source is gone. Null if `engine` is
// null or a placeholder.
std::unique_ptr<backends::CheckpointSource> pin_state(std::shared_ptr<engine::Engine> engine,
                                                      RemovalGate& gate);
// The same for LogListener::unpinned_checkpoint().
std::unique_ptr<backends::CheckpointSource> unpinned_state(std::shared_ptr<engine::Engine> engine);

}  // namespace keelson::store
