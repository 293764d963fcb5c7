// Follows the applied auth state: decides for the Authorizer whether clients must authenticate, and
// carries out --force-disable-auth.
//
// That flag is armed only if its value matches when the member has caught up at start. The member
// then proposes AuthDisable, which applies to all members. Otherwise the value goes into the
// replicated state, and never matches again (backends/contract/formats/auth_rows.h).
#pragma once

#include <atomic>
#include <cstdint>

#include "api/base/clock.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/auth/authorizer.h"
#include "backends/state/store/environment.h"
#include "backends/state/store/interfaces.h"
#include "backends/state/store/local_member.h"
#include "backends/state/store/log_state.h"

namespace keelson::store {

class AuthGuard {
 public:
  struct Dependencies {
    const LocalMember& member;
    const LogState& log_state;
    const EngineSlot& slot;
    Authorizer& authorizer;
    Proposer& proposer;
  };
  AuthGuard(const Environment& env, const Dependencies& deps) : env_(env), deps_(deps) {}

  // The callback for a write that failed with kAuthOldRevision although it had a simple token: it
  // proposes the write again if the token has survived the auth change. Thread-safe.
  base::Done<model::Reply> retry_with_token(model::Command command, base::Done<model::Reply> done);

  // Arms or ignores --force-disable-auth. Call it once the member has caught up at start, and again
  // until it returns true: clients may then be served.
  bool on_caught_up() KEELSON_APPLY_LOCKED;
  // Updates the Authorizer. Call it before readers can see the state that `status` describes.
  void update(const engine::AuthStatus& status) KEELSON_APPLY_LOCKED {
    if (status != status_) [[unlikely]]
      on_change(status);
  }
  // Logs a change of the state, and proposes what is due. Call it at least once a second.
  void tick() KEELSON_APPLY_LOCKED;

 private:
  enum class Flag { kUndecided, kArmed, kIgnored };

  void on_change(const engine::AuthStatus& status) KEELSON_APPLY_LOCKED;
  void log_state() KEELSON_APPLY_LOCKED;
  void log_ignored() KEELSON_APPLY_LOCKED;
  bool disabling() const KEELSON_APPLY_LOCKED { return flag_ == Flag::kArmed; }
  bool matches(uint64_t value) const KEELSON_APPLY_LOCKED;
  bool must_record_value() const KEELSON_APPLY_LOCKED;
  model::Command flag_command() const KEELSON_APPLY_LOCKED;

  const Environment env_;
  const Dependencies deps_;
  std::atomic<bool> has_outcome_{false};  // of any proposal for the flag
  Flag flag_ ABSL_GUARDED_BY(apply_lock) = Flag::kUndecided;
  engine::AuthStatus status_ ABSL_GUARDED_BY(apply_lock);
  bool log_due_ ABSL_GUARDED_BY(apply_lock) = false;
  base::MonotonicTime next_proposal_ ABSL_GUARDED_BY(apply_lock);
};

}  // namespace keelson::store
