#include "tests/sim/auth_model.h"

#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "backends/contract/formats/auth_rows.h"

namespace keelson::sim {

namespace {
using AuthKind = model::AuthRequest::Kind;

bool is_admin(const AuthModel& auth, std::string_view name) {
  const auto user = auth.users.find(std::string(name));
  return user != auth.users.end() && user->second.roles.contains("root");
}

bool change_model(AuthModel& auth, AuthKind kind, const engine::AuthArguments& arguments) {
  const std::string& name = arguments.name;
  const std::string hash = engine::decode_password_hash(arguments.hashed_password).value_or("");
  const engine::Permission permission = arguments.permission.value_or(engine::Permission());
  const bool is_user = auth.users.contains(name), is_role = auth.roles.contains(name);
  switch (kind) {
    case AuthKind::kEnable:
      auth.enabled = is_admin(auth, "root");
      return auth.enabled;
    case AuthKind::kDisable:
      auth.enabled = false;
      return true;
    case AuthKind::kUserAdd:
      return auth.users.emplace(name, AuthModel::User{hash, {}}).second;
    case AuthKind::kUserDelete:
      return auth.users.erase(name) == 1;
    case AuthKind::kUserChangePassword:
      if (is_user) auth.users[name].password_hash = hash;
      return is_user;
    case AuthKind::kUserGrantRole:
      if (!is_user || (arguments.role != "root" && !auth.roles.contains(arguments.role)))
        return false;
      auth.users[name].roles.insert(arguments.role);
      return true;
    case AuthKind::kUserRevokeRole:
      return is_user && auth.users[name].roles.erase(arguments.role) == 1;
    case AuthKind::kRoleAdd:
      return auth.roles.try_emplace(name).second;
    case AuthKind::kRoleDelete:
      for (auto& user : auth.users) user.second.roles.erase(name);
      return auth.roles.erase(name) == 1;
    case AuthKind::kRoleGrantPermission:
      if (is_role) auth.roles[name][permission.key] = permission.access;
      return is_role;
    case AuthKind::kRoleRevokePermission:
      return is_role && auth.roles[name].erase(permission.key) == 1;
    default:
      return false;
  }
}
}  // namespace

AuthModel AuthModel::read(const backends::CheckpointSource& checkpoint) {
  using backends::Bucket;
  AuthModel out;
  out.enabled = backends::auth_enabled(checkpoint);
  checkpoint.rows(Bucket::kAuth, [&](std::string_view key, std::string_view row) {
    if (key == backends::kAuthRevisionKey) out.revision = base::load_be64(row.data());
    return true;
  });
  checkpoint.rows(Bucket::kAuthUsers, [&](std::string_view name, std::string_view row) {
    engine::User user;
    KEELSON_CHECK(engine::decode(row, user), "a user's row is well-formed");
    out.users[std::string(name)] = {user.password_hash, {user.roles.begin(), user.roles.end()}};
    return true;
  });
  checkpoint.rows(Bucket::kAuthRoles, [&](std::string_view name, std::string_view row) {
    engine::Role role;
    KEELSON_CHECK(engine::decode(row, role), "a role's row is well-formed");
    Role& permissions = out.roles[std::string(name)];
    for (const engine::Permission& each : role.permissions) permissions[each.key] = each.access;
    return true;
  });
  return out;
}

bool AuthModel::permits(const model::Caller& caller, engine::Access access,
                        const std::string& key) const {
  if (!enabled) return true;
  const auto user = users.find(std::string(caller.user));
  if (user == users.end() || caller.auth_revision < revision) return false;
  return std::ranges::any_of(user->second.roles, [&](const std::string& name) {
    if (name == "root") return true;
    const Role& role = roles.at(name);
    return role.contains(key) &&
           (role.at(key) == access || role.at(key) == engine::Access::kReadWrite);
  });
}

bool AuthModel::apply(const model::Caller& caller, const model::AuthRequest& request) {
  engine::AuthArguments arguments;
  KEELSON_CHECK(engine::decode(request, arguments), "an auth request is well-formed");
  if (enabled && !is_admin(*this, caller.user)) return false;
  const AuthModel before = *this;
  if (!change_model(*this, request.kind, arguments)) return false;
  const bool always_counts = request.kind == AuthKind::kRoleGrantPermission ||
                             request.kind == AuthKind::kUserChangePassword;
  if (always_counts || (*this != before && request.kind != AuthKind::kEnable)) ++revision;
  return true;
}

}  // namespace keelson::sim
