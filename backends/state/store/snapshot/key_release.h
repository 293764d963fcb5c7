// Frees the keys of the current state before a snapshot is loaded, so that the process never holds
// two large states.
//
// Until the new state is installed, a placeholder (engine::EngineOptions::placeholder) has the old
// state's revision, members, alarms, leases and access control, and fails every read of keys.
#pragma once

#include <memory>

#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/local_member.h"

namespace keelson::store {

// False for a state so small that it may keep serving reads during the load. Thread-safe.
bool should_release_keys(const StoreOptions& options, const engine::Engine& state);

// Replaces the current state with its placeholder. If memory is short, also ends the range streams
// and snapshot downloads that read it. REQUIRES: everything applied is published.
void release_keys(const Environment& env, EngineSlot& slot) KEELSON_APPLY_LOCKED;

// Blocks until all other users of `state` (the slot, checkpoints, hashes) are done, then frees it.
// After a timeout it leaves that to the last user. Any thread but the apply thread.
void free_when_unused(const Environment& env, const LocalMember& member,
                      std::shared_ptr<engine::Engine> state);

}  // namespace keelson::store
