// etcd's auth messages: the rows of the buckets authUsers and authRoles, and the auth requests in
// the log (api/proto/stored.proto). Pure functions. decode() returns false for malformed input.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/auth.h"
#include "api/model/requests.h"
#include "backends/state/engine/range_cover.h"

namespace keelson::engine {

using model::Access;
using model::Permission;

struct Role {
  std::vector<Permission> permissions;  // ascending by key
  RangeSet readable, writable;          // derived from `permissions` by AuthState
};

struct User {
  std::string password_hash;           // bcrypt
  std::vector<std::string> roles;      // ascending
  std::optional<std::string> options;  // encoded UserAddOptions; absent in rows of etcd 3.3
  bool has_no_password() const;
};

// The fields of any auth request.
struct AuthArguments {
  std::string name;             // of the user or role that is changed
  std::string role;             // that is granted to or revoked from the user
  std::string hashed_password;  // base64
  std::string options;          // encoded UserAddOptions
  std::string token_prefix;     // of a login; empty if the proposer issues JWTs
  std::optional<Permission> permission;
};

std::string encode_row(std::string_view name, const User& user);
std::string encode_row(std::string_view name, const Role& role);
[[nodiscard]] bool decode(std::string_view row, User& out);
[[nodiscard]] bool decode(std::string_view row, Role& out);
[[nodiscard]] bool decode(const model::AuthRequest& request, AuthArguments& out);

// Decodes AuthArguments::hashed_password. A client can send any text there, so this accepts exactly
// what Go's base64.StdEncoding accepts.
std::optional<std::string> decode_password_hash(std::string_view base64);

}  // namespace keelson::engine
