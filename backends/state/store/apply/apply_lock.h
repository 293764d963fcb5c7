// The apply lock: the right to change the replicated state, and the fields that follow it.
//
// It is not a mutex that any thread could wait for: ApplyLoop gives it to one thread at a time.
// Clang checks these annotations in `./dev lint`, and EngineSlot checks the holder in every build.
#pragma once

#include "absl/base/thread_annotations.h"

namespace keelson::store {

class ABSL_LOCKABLE ApplyCapability {};
inline ApplyCapability apply_lock;

// For functions. Fields are ABSL_GUARDED_BY(apply_lock).
#define KEELSON_APPLY_LOCKED ABSL_EXCLUSIVE_LOCKS_REQUIRED(::keelson::store::apply_lock)

}  // namespace keelson::store
