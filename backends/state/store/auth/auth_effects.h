// The local effects of an auth entry: etcd's log lines, and changes of the simple tokens.
//
// Entries that are replayed at startup have none. A replayed login would revive an expired token.
#pragma once

#include "api/base/clock.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/environment.h"

namespace keelson::store {

// Applies the entry with its effects. The body of a login's result is that of etcd's
// AuthenticateResponse. REQUIRES: `work` is an AuthRequest that the engine has not applied yet.
engine::Applied apply_auth_entry(const Environment& env, engine::Engine& engine, const Work& work,
                                 base::MonotonicTime now) KEELSON_APPLY_LOCKED;

}  // namespace keelson::store
