// Applies auth changes to AuthData. A change that etcd would reject fails the test.
#pragma once

#include <gtest/gtest.h>

#include "cli/migrate/live/auth_plan.h"

namespace keelson::migrate::live {

inline bool try_change(const model::AuthChange& change, AuthData& data) {
  using enum model::AuthChange::Kind;
  switch (change.kind) {
    case kEnable:
      return !std::exchange(data.status.enabled, true) && data.users["root"].roles.contains("root");
    case kDisable:
      return std::exchange(data.status.enabled, false);
    case kAddUser:
      return data.users
          .emplace(change.user,
                   AuthData::User{change.no_password ? "" : "random", change.no_password, {}})
          .second;
    case kDeleteUser:
      return data.users.erase(change.user) == 1;
    case kSetPassword:
      data.users.at(change.user).password_hash = change.password_hash;
      return true;
    case kGrantRole:
      data.users.at(change.user).roles.insert(change.role);
      return change.role == "root" || data.roles.contains(change.role);
    case kRevokeRole:
      return data.users.at(change.user).roles.erase(change.role) == 1;
    case kAddRole:
      return data.roles.try_emplace(change.role).second;
    case kDeleteRole:
      for (auto& user : data.users) user.second.roles.erase(change.role);
      return data.roles.erase(change.role) == 1;
    case kGrantPermission:
      return data.roles.at(change.role).emplace(change.range, change.access).second;
    case kRevokePermission:
      return data.roles.at(change.role).erase(change.range) == 1;
  }
  return false;
}

inline void apply_change(const model::AuthChange& change, AuthData& data) {
  EXPECT_TRUE(try_change(change, data)) << "kind " << static_cast<int>(change.kind);
  if (change.kind != model::AuthChange::Kind::kEnable) ++data.status.revision;
}

inline AuthData only_root(bool enabled) {
  return {{enabled, 3}, {{"root", {"hash", false, {"root"}}}}, {}};
}

}  // namespace keelson::migrate::live
