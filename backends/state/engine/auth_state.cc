#include "backends/state/engine/auth_state.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/state/engine/range_cover.h"

namespace keelson::engine {

using backends::Bucket;
using model::Error;
using model::kRootRole;
using model::kRootUser;

namespace {

// Null if there is no such user or role.
template <class Map>
auto* lookup(Map& map, std::string_view name) {
  const auto found = map.find(name);
  return found == map.end() ? nullptr : &found->second;
}

template <class Map>
std::vector<std::string> names_in(const Map& map) {
  std::vector<std::string> names;
  for (const auto& entry : map) names.push_back(entry.first);
  return names;
}

std::vector<model::KeyRange> granted_ranges(const Role& role, Access access) {
  std::vector<model::KeyRange> granted;
  for (const Permission& permission : role.permissions) {
    // Old versions of etcd stored permissions with an empty key, which match nothing.
    if (permission.key.empty()) continue;
    if (permission.access == access || permission.access == Access::kReadWrite) {
      granted.push_back(permission.range());
    }
  }
  return granted;
}

void index_permissions(Role& role) {
  role.readable = RangeSet(granted_ranges(role, Access::kRead));
  role.writable = RangeSet(granted_ranges(role, Access::kWrite));
}

bool has_role(const User& user, std::string_view role) {
  return std::binary_search(user.roles.begin(), user.roles.end(), role);
}

// Only etcd 3.4 and older log a plain password in place of its hash. It would leave the user
// without a usable password here.
Error set_password(User& user, std::string_view hashed_password) {
  std::optional<std::string> hash =
      decode_password_hash(user.has_no_password() ? std::string_view() : hashed_password);
  if (!hash) return Error::kNoPasswordUser;
  user.password_hash = std::move(*hash);
  return Error::kNone;
}

}  // namespace

AuthState AuthState::initial() {
  AuthState state;
  state.revision_ = 1;
  return state;
}

Error AuthState::check_admin(const model::Caller& caller) const {
  if (!enabled()) return Error::kNone;
  if (caller.user.empty()) return Error::kUserEmpty;
  const User* user = lookup(users_, caller.user);
  if (user == nullptr) return Error::kUserNotFound;
  return has_role(*user, kRootRole) ? Error::kNone : Error::kPermissionDenied;
}

Error AuthState::check_range(const model::Caller& caller, Access access,
                             const model::KeyRange& range) const {
  if (!enabled()) return Error::kNone;
  if (caller.auth_revision == 0) return Error::kUserEmpty;
  if (caller.auth_revision < revision()) return Error::kAuthOldRevision;
  const User* user = lookup(users_, caller.user);
  if (user == nullptr) return Error::kPermissionDenied;
  return permits(*user, access, range) ? Error::kNone : Error::kPermissionDenied;
}

bool AuthState::permits(const User& user, Access access, const model::KeyRange& range) const {
  if (has_role(user, kRootRole)) return true;
  if (range.empty()) [[unlikely]] {
    std::vector<model::KeyRange> granted;
    for (const std::string& name : user.roles) {
      if (const Role* role = lookup(roles_, name)) {
        std::ranges::copy(granted_ranges(*role, access), std::back_inserter(granted));
      }
    }
    return covers_inverted(granted, range);
  }
  absl::InlinedVector<const RangeSet*, 16> granted;
  for (const std::string& name : user.roles) {
    if (const Role* role = lookup(roles_, name)) {
      granted.push_back(access == Access::kRead ? &role->readable : &role->writable);
    }
  }
  return covers(granted, range);
}

std::optional<model::UserInfo> AuthState::find_user(std::string_view name) const {
  const User* user = lookup(users_, name);
  if (user == nullptr) return std::nullopt;
  return model::UserInfo{user->roles, user->password_hash, user->has_no_password()};
}

std::optional<std::vector<Permission>> AuthState::find_role(std::string_view name) const {
  const Role* role = lookup(roles_, name);
  if (role == nullptr) return std::nullopt;
  return role->permissions;
}

std::vector<std::string> AuthState::user_names() const {
  return names_in(users_);
}

std::vector<std::string> AuthState::role_names() const {
  return names_in(roles_);
}

Error AuthState::check_login(std::string_view name) const {
  if (!enabled()) return Error::kAuthNotEnabled;
  const User* user = lookup(users_, name);
  return user == nullptr || user->has_no_password() ? Error::kAuthFailed : Error::kNone;
}

Error AuthState::apply(model::AuthRequest::Kind kind, const AuthArguments& arguments) {
  using enum model::AuthRequest::Kind;
  switch (kind) {
    case kEnable:
      return enable();
    case kDisable:
      return disable();
    case kUserAdd:
      return add_user(arguments);
    case kUserDelete:
      return delete_user(arguments.name);
    case kUserChangePassword:
      return change_password(arguments);
    case kUserGrantRole:
      return grant_role(arguments.name, arguments.role);
    case kUserRevokeRole:
      return revoke_role(arguments.name, arguments.role);
    case kRoleAdd:
      return add_role(arguments.name);
    case kRoleDelete:
      return delete_role(arguments.name);
    case kRoleGrantPermission:
      return grant_permission(arguments);
    case kRoleRevokePermission:
      return revoke_permission(arguments);
    case kAuthenticate:
      break;
  }
  KEELSON_CHECK(false, "not a change of the auth state");
  return Error::kNone;
}

Error AuthState::commit() {
  revision_ = revision() + 1;
  return Error::kNone;
}

// The one change that keeps the revision.
Error AuthState::enable() {
  if (enabled()) return Error::kNone;
  const User* root = lookup(users_, kRootUser);
  if (root == nullptr) return Error::kRootUserNotExist;
  if (!has_role(*root, kRootRole)) return Error::kRootRoleNotExist;
  enabled_ = true;
  return Error::kNone;
}

Error AuthState::disable() {
  if (!enabled()) return Error::kNone;
  enabled_ = false;
  return commit();
}

Error AuthState::add_user(const AuthArguments& arguments) {
  if (arguments.name.empty()) return Error::kUserEmpty;
  if (users_.contains(arguments.name)) return Error::kUserAlreadyExist;
  User user;
  user.options = arguments.options;
  const Error error = set_password(user, arguments.hashed_password);
  if (error != Error::kNone) return error;
  users_.emplace(arguments.name, std::move(user));
  return commit();
}

Error AuthState::delete_user(std::string_view name) {
  if (enabled() && name == kRootUser) return Error::kInvalidAuthMgmt;
  return users_.erase(std::string(name)) == 0 ? Error::kUserNotFound : commit();
}

Error AuthState::change_password(const AuthArguments& arguments) {
  User* user = lookup(users_, arguments.name);
  if (user == nullptr) return Error::kUserNotFound;
  const Error error = set_password(*user, arguments.hashed_password);
  return error == Error::kNone ? commit() : error;
}

Error AuthState::grant_role(std::string_view name, std::string_view role) {
  User* user = lookup(users_, name);
  if (user == nullptr) return Error::kUserNotFound;
  if (role != kRootRole && !roles_.contains(role)) return Error::kRoleNotFound;
  if (has_role(*user, role)) return Error::kNone;
  user->roles.emplace(std::lower_bound(user->roles.begin(), user->roles.end(), role), role);
  return commit();
}

Error AuthState::revoke_role(std::string_view name, std::string_view role) {
  if (enabled() && name == kRootUser && role == kRootRole) return Error::kInvalidAuthMgmt;
  User* user = lookup(users_, name);
  if (user == nullptr) return Error::kUserNotFound;
  return std::erase(user->roles, role) == 0 ? Error::kRoleNotGranted : commit();
}

Error AuthState::add_role(std::string_view name) {
  if (name.empty()) return Error::kRoleEmpty;
  return roles_.emplace(name, Role()).second ? commit() : Error::kRoleAlreadyExist;
}

Error AuthState::delete_role(std::string_view name) {
  if (enabled() && name == kRootRole) return Error::kInvalidAuthMgmt;
  if (roles_.erase(std::string(name)) == 0) return Error::kRoleNotFound;
  for (auto& entry : users_) std::erase(entry.second.roles, name);
  return commit();
}

Error AuthState::grant_permission(const AuthArguments& arguments) {
  if (!arguments.permission) return Error::kPermissionNotGiven;
  const Permission& permission = *arguments.permission;
  if (permission.key.empty() || permission.range().empty()) return Error::kInvalidAuthMgmt;
  Role* role = lookup(roles_, arguments.name);
  if (role == nullptr) return Error::kRoleNotFound;
  // etcd looks only at the first permission with this key, so a range can be listed twice.
  const auto first = std::ranges::find(role->permissions, permission.key, &Permission::key);
  if (first != role->permissions.end() && first->range_end == permission.range_end) {
    first->access = permission.access;
  } else {
    // etcd's order of equal keys is the same in roles of up to 12 permissions, and unspecified
    // above.
    const auto place =
        std::ranges::upper_bound(role->permissions, permission.key, {}, &Permission::key);
    role->permissions.insert(place, permission);
  }
  index_permissions(*role);
  return commit();
}

Error AuthState::revoke_permission(const AuthArguments& arguments) {
  if (!arguments.permission) return Error::kPermissionNotGiven;
  Role* role = lookup(roles_, arguments.name);
  if (role == nullptr) return Error::kRoleNotFound;
  const model::KeyRange range = arguments.permission->range();
  const auto matches = [&](const Permission& each) { return each.range() == range; };
  if (std::erase_if(role->permissions, matches) == 0) return Error::kPermissionNotGranted;
  index_permissions(*role);
  return commit();
}

Rows AuthState::rows(Bucket bucket) const {
  Rows out;
  if (bucket == Bucket::kAuthUsers) {
    for (const auto& [name, user] : users_) out.emplace(name, encode_row(name, user));
  } else if (bucket == Bucket::kAuthRoles) {
    for (const auto& [name, role] : roles_) out.emplace(name, encode_row(name, role));
  } else {
    KEELSON_CHECK(bucket == Bucket::kAuth, "not an auth bucket");
    if (enabled_) out.emplace(backends::kAuthEnabledKey, std::string(1, *enabled_ ? '\1' : '\0'));
    if (revision_) out.emplace(backends::kAuthRevisionKey, base::be64(*revision_));
  }
  return out;
}

bool AuthState::restore_row(Bucket bucket, std::string_view key, std::string_view value) {
  if (bucket == Bucket::kAuthUsers) return decode(value, users_[std::string(key)]);
  if (bucket == Bucket::kAuthRoles) {
    Role& role = roles_[std::string(key)];
    if (!decode(value, role)) return false;
    index_permissions(role);
    return true;
  }
  KEELSON_CHECK(bucket == Bucket::kAuth, "not an auth bucket");
  if (key == backends::kAuthRevisionKey && value.size() == 8) {
    revision_ = std::max<uint64_t>(1, base::load_be64(value.data()));
    return true;
  }
  // A damaged row must not read as "disabled".
  if (key != backends::kAuthEnabledKey || value.size() != 1) return false;
  enabled_ = value[0] != 0;
  return value[0] == 0 || value[0] == 1;
}

}  // namespace keelson::engine
