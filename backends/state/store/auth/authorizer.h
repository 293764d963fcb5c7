// The permission check of requests that do not go through the log. Thread-safe.
#pragma once

#include "api/model/auth.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/common.h"

namespace keelson::store {

// kNone or etcd's error. `caller` may be null; `request` is as for Engine::authorize().
template <class... Request>
model::Error authorize(const Common& common, const engine::Engine& engine,
                       const model::Caller* caller, const Request&... request) {
  if (!common.auth_required) [[likely]]
    return model::Error::kNone;
  if (caller == nullptr) return model::Error::kUserEmpty;
  const model::Error error = engine.authorize(*caller, request...);
  if (error != model::Error::kAuthOldRevision || caller->simple_token.empty()) return error;
  // The auth state changed while the request waited. etcd looks the token up only after the wait.
  if (!common.options.simple_tokens->is_valid(caller->simple_token)) {
    return model::Error::kInvalidAuthToken;
  }
  return engine.authorize({.user = caller->user, .auth_revision = model::kAnyAuthRevision},
                          request...);
}

// Calls `read` if the caller is permitted. On an error, discard what it has read.
template <class Request, class Read>
model::Error authorized_read(const Common& common, const engine::Engine& engine,
                             const model::Caller* caller, const Request& request, Read read) {
  const model::Error denied = authorize(common, engine, caller, request);
  if (denied != model::Error::kNone) return denied;
  // As in etcd, a JWT reads only at its own auth revision, even if the request names no key.
  const bool jwt = caller != nullptr && caller->auth_revision != 0 &&
                   caller->auth_revision != model::kAnyAuthRevision && caller->simple_token.empty();
  if (jwt && common.auth_required && caller->auth_revision != common.auth_revision) {
    // Then it is this member that is out of date, and a new login would not help.
    const bool cut_off =
        caller->auth_revision > common.auth_revision && !common.log_state.leader().has_leader();
    return cut_off ? model::Error::kNoLeader : model::Error::kAuthOldRevision;
  }
  read();
  // The read may have seen a newer state, in which the permission is revoked or auth is enabled.
  return authorize(common, engine, caller, request);
}

}  // namespace keelson::store
