// A server's users and roles, and the changes that make one server's equal to another's. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/model/etcd_channel.h"

namespace keelson::migrate::live {

struct AuthStatus {
  bool enabled = false;
  uint64_t revision = 0;  // 0: no Auth service; 1: there has never been a user or role
  bool operator==(const AuthStatus&) const = default;
};

struct AuthData {
  struct User {
    std::string password_hash;  // bcrypt
    bool no_password = false;
    std::set<std::string> roles;
    bool operator==(const User&) const = default;
  };
  // Without the permissions that permit nothing. Those for the same range are merged.
  using Role = std::map<model::PermissionRange, model::RangeAccess>;

  AuthStatus status;
  std::map<std::string, User> users;
  std::map<std::string, Role> roles;
};

// The changes that turn `current` into `wanted`, apart from the auth revision. Removals come first,
// so that no intermediate state permits what neither of the two permits.
std::vector<model::AuthChange> plan_auth_changes(AuthData current, const AuthData& wanted);

}  // namespace keelson::migrate::live
