// The turn: whoever moves the engine has it, one thread at a time (apply_loop.h says who).
//
// It is no lock but a role, so that a function that needs it says so in its type and clang refuses
// a call from anywhere else (suite lint). At run time it costs nothing.
#pragma once

#include "absl/base/thread_annotations.h"

namespace keelson::store {

class ABSL_LOCKABLE Role {};
inline Role apply_turn;

// Behind a function: called with the turn. Behind a member: touched with it.
#define KEELSON_WITH_TURN ABSL_EXCLUSIVE_LOCKS_REQUIRED(::keelson::store::apply_turn)
#define KEELSON_OF_TURN ABSL_GUARDED_BY(::keelson::store::apply_turn)

// Says that the turn is taken from here to the end of the block. Whoever writes it answers for
// that.
class ABSL_SCOPED_LOCKABLE HasTurn {
 public:
  HasTurn() ABSL_EXCLUSIVE_LOCK_FUNCTION(apply_turn) {}
  ~HasTurn() ABSL_UNLOCK_FUNCTION() {}
  HasTurn(const HasTurn&) = delete;
  HasTurn& operator=(const HasTurn&) = delete;
};

}  // namespace keelson::store
