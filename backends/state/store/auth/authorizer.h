// Checks the permissions of requests that do not go through the log. The engine checks those of
// writes when it applies them.
//
// Thread-safe and lock-free. AuthGuard alone calls publish(), before readers can see the state that
// it describes. So a read that checks again afterwards cannot miss that auth was enabled. Checked:
// clients must authenticate only while auth is enabled.
#pragma once

#include <atomic>
#include <cstdint>

#include "api/model/auth.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/log_state.h"

namespace keelson::store {

class Authorizer {
 public:
  // `tokens` may be null if no caller has a simple token.
  Authorizer(model::SimpleTokens* tokens, const LogState& log_state)
      : tokens_(tokens), log_state_(log_state) {}

  void publish(const engine::AuthStatus& status) KEELSON_APPLY_LOCKED {
    enabled_revision_ = status.enabled ? status.revision : 0;
    revision_ = status.revision;
    unchecked_writes_ = status.unchecked_writes;
    required_ = status.enabled;  // last, so that a reader who sees it also sees the revision
  }

  bool required() const { return required_; }  // clients must authenticate
  uint64_t revision() const { return revision_; }
  bool unchecked_writes() const { return unchecked_writes_; }  // see engine::AuthStatus
  // For the server's own proposals: root while auth is enabled, as when etcd revokes an expired
  // lease.
  model::Caller server_caller() const {
    const uint64_t revision = enabled_revision_;
    return {.user = revision != 0 ? model::kRootUser : "", .auth_revision = revision};
  }

  // kNone or etcd's error. `caller` may be null; `request` is as for Engine::authorize().
  model::Error check(const engine::Engine& engine, const model::Caller* caller,
                     const auto&... request) const {
    if (!required_) [[likely]]
      return model::Error::kNone;
    if (caller == nullptr) return model::Error::kUserEmpty;
    const model::Error error = engine.authorize(*caller, request...);
    if (error != model::Error::kAuthOldRevision || caller->simple_token.empty()) return error;
    // The auth state changed while the request waited. etcd looks the token up only after the wait.
    if (!tokens_->is_valid(caller->simple_token)) return model::Error::kInvalidAuthToken;
    return engine.authorize({.user = caller->user, .auth_revision = model::kAnyAuthRevision},
                            request...);
  }

  // Calls `read` if the caller is permitted. After an error, discard what it has read.
  model::Error checked_read(const engine::Engine& engine, const model::Caller* caller,
                            const auto& request, const auto& read) const {
    const model::Error denied = check(engine, caller, request);
    if (denied != model::Error::kNone) return denied;
    // As in etcd, a JWT reads only at its own auth revision, even if the request names no key.
    const bool jwt = caller != nullptr && caller->auth_revision != 0 &&
                     caller->auth_revision != model::kAnyAuthRevision &&
                     caller->simple_token.empty();
    if (jwt && required_ && caller->auth_revision != revision_) {
      // Then it is this member that is out of date, and a new login would not help.
      const bool cut_off = caller->auth_revision > revision_ && !log_state_.leader().has_leader();
      return cut_off ? model::Error::kNoLeader : model::Error::kAuthOldRevision;
    }
    read();
    // The read may have seen a newer state, in which the permission is revoked or auth is enabled.
    return check(engine, caller, request);
  }

 private:
  model::SimpleTokens* const tokens_;
  const LogState& log_state_;
  std::atomic<bool> required_{false}, unchecked_writes_{false};
  std::atomic<uint64_t> revision_{1};
  std::atomic<uint64_t> enabled_revision_{0};  // 0 while auth is disabled
};

}  // namespace keelson::store
