// Who asks for something: told where the request comes in (shim/rpc/caller.h), passed on with it to
// where it is checked.
#pragma once

#include <cstdint>
#include <string_view>

#include "api/base/peer.h"

namespace keelson::model {

// While auth is enabled this user exists and has this role, which permits everything.
inline constexpr std::string_view kRootUser = "root", kRootRole = "root";

// The auth revision of credentials that no auth change makes stale, such as a certificate. The
// request is checked against the rules in force when it runs; etcd's apply does the same with it.
inline constexpr uint64_t kAnyAuthRevision = UINT64_MAX;

// Other numbers are stored as they are and permit nothing.
enum class Access : int32_t { kRead = 0, kWrite = 1, kReadWrite = 2 };

struct Caller {
  // The connection; valid until the request is answered. Null: the server itself, or whoever asked
  // another process. What is decided at apply must not depend on it, for the log has none.
  const base::Peer* peer = nullptr;
  // In the log, as etcd's RequestHeader has them.
  std::string_view user;       // "": nobody who has logged in
  uint64_t auth_revision = 0;  // of the rules by which the user was let in
  // Not in the log. A request that an auth change overtook goes on if this token is still valid.
  std::string_view simple_token = {};
};

}  // namespace keelson::model
