// etcd's auth rules for single-key permissions, written independently of the engine's AuthState.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "api/model/requests.h"
#include "backends/contract/checkpoint.h"
#include "backends/state/engine/auth_messages.h"

namespace keelson::sim {

struct AuthModel {
  struct User {
    std::string password_hash;
    std::set<std::string> roles;
    bool operator==(const User&) const = default;
  };
  using Role = std::map<std::string, engine::Access>;  // by key

  static AuthModel read(const backends::CheckpointSource& checkpoint);
  bool permits(const model::Caller& caller, engine::Access access, const std::string& key) const;
  // Whether the request succeeds. REQUIRES: it takes nothing away from root.
  bool apply(const model::Caller& caller, const model::AuthRequest& request);
  bool operator==(const AuthModel&) const = default;

  bool enabled = false;
  uint64_t revision = 1;
  std::map<std::string, User> users;
  std::map<std::string, Role> roles;
};

}  // namespace keelson::sim
