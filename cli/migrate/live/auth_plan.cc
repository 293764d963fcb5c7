#include "cli/migrate/live/auth_plan.h"

namespace keelson::migrate::live {

namespace {

using AuthKind = model::AuthChange::Kind;
using AuthPlan = std::vector<model::AuthChange>;

bool has_permission(const AuthData::Role& role, const model::PermissionRange& range,
                    model::RangeAccess access) {
  const auto found = role.find(range);
  return found != role.end() && found->second == access;
}

void plan_role_removals(AuthData& current, const AuthData& wanted, AuthPlan& plan) {
  for (const auto& [name, role] : current.roles) {
    const auto kept = wanted.roles.find(name);
    if (kept == wanted.roles.end()) {
      plan.push_back({.kind = AuthKind::kDeleteRole, .role = name});
      for (auto& user : current.users) user.second.roles.erase(name);
      continue;
    }
    for (const auto& [range, access] : role) {
      if (has_permission(kept->second, range, access)) continue;
      plan.push_back({.kind = AuthKind::kRevokePermission, .role = name, .range = range});
    }
  }
}

void plan_user_removals(AuthData& current, const AuthData& wanted, AuthPlan& plan) {
  for (auto it = current.users.begin(); it != current.users.end();) {
    const auto& [name, user] = *it;
    const auto kept = wanted.users.find(name);
    // No RPC changes no_password, so such a user is deleted and added again.
    if (kept == wanted.users.end() || kept->second.no_password != user.no_password) {
      plan.push_back({AuthKind::kDeleteUser, name});
      it = current.users.erase(it);
      continue;
    }
    for (const std::string& role : user.roles) {
      if (!kept->second.roles.contains(role)) plan.push_back({AuthKind::kRevokeRole, name, role});
    }
    ++it;
  }
}

void plan_logins(const AuthData& current, const AuthData& wanted, AuthPlan& plan) {
  for (const auto& [name, user] : wanted.users) {
    const auto old = current.users.find(name);
    const bool added = old == current.users.end();
    if (added) {
      plan.push_back({.kind = AuthKind::kAddUser, .user = name, .no_password = user.no_password});
    }
    if (!user.no_password && (added || old->second.password_hash != user.password_hash)) {
      plan.push_back(
          {.kind = AuthKind::kSetPassword, .user = name, .password_hash = user.password_hash});
    }
  }
}

void plan_grants(AuthData& current, const AuthData& wanted, AuthPlan& plan) {
  for (const auto& [name, role] : wanted.roles) {
    if (!current.roles.contains(name)) plan.push_back({.kind = AuthKind::kAddRole, .role = name});
    for (const auto& [range, access] : role) {
      if (has_permission(current.roles[name], range, access)) continue;
      plan.push_back(
          {.kind = AuthKind::kGrantPermission, .role = name, .range = range, .access = access});
    }
  }
  for (const auto& [name, user] : wanted.users) {
    for (const std::string& role : user.roles) {
      if (current.users[name].roles.contains(role)) continue;
      plan.push_back({AuthKind::kGrantRole, name, role});
    }
  }
}

}  // namespace

std::vector<model::AuthChange> plan_auth_changes(AuthData current, const AuthData& wanted) {
  AuthPlan plan;
  // First, because root cannot be deleted while auth is enabled.
  if (current.status.enabled && !wanted.status.enabled) plan.push_back({AuthKind::kDisable});
  plan_role_removals(current, wanted, plan);
  plan_user_removals(current, wanted, plan);
  plan_logins(current, wanted, plan);
  plan_grants(current, wanted, plan);
  if (!current.status.enabled && wanted.status.enabled) plan.push_back({AuthKind::kEnable});
  return plan;
}

}  // namespace keelson::migrate::live
