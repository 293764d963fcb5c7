#include "backends/state/store/auth/auth_effects.h"

#include <string>
#include <string_view>
#include <vector>

#include "api/base/check.h"
#include "api/base/wire.h"
#include "api/model/auth.h"
#include "backends/state/engine/auth_messages.h"

namespace keelson::store {
namespace {

using AuthKind = model::AuthRequest::Kind;

std::string_view access_name(model::Access access) {
  if (access == model::Access::kRead) return "READ";
  if (access == model::Access::kWrite) return "WRITE";
  return access == model::Access::kReadWrite ? "READWRITE" : "";
}

// AuthGuard logs that auth was enabled or disabled, because a snapshot can do that too.
void log_auth_change(base::Logger& logger, AuthKind kind, const engine::AuthArguments& change,
                     const model::AuthRules& before, const model::AuthRules& after) {
  const std::string& name = change.name;
  const std::vector<std::string> old_roles =
      before.find_user(name).value_or(model::UserInfo()).roles;
  const std::vector<std::string> roles = after.find_user(name).value_or(model::UserInfo()).roles;
  const model::Permission permission = change.permission.value_or(model::Permission());
  if (kind == AuthKind::kEnable && before.enabled()) {
    KEELSON_LOG(logger, kInfo, "authentication is already enabled; ignored auth enable request");
  } else if (kind == AuthKind::kUserAdd) {
    KEELSON_LOG(logger, kInfo, "added a user", {"user-name", name});
  } else if (kind == AuthKind::kUserDelete) {
    KEELSON_LOG(logger, kInfo, "deleted a user", {"user-name", name}, {"user-roles", old_roles});
  } else if (kind == AuthKind::kUserChangePassword) {
    KEELSON_LOG(logger, kInfo, "changed a password of a user", {"user-name", name},
                {"user-roles", roles});
  } else if (kind == AuthKind::kUserGrantRole && roles == old_roles) {
    KEELSON_LOG(logger, kWarn, "ignored grant role request to a user", {"user-name", name},
                {"user-roles", roles}, {"duplicate-role-name", change.role});
  } else if (kind == AuthKind::kUserGrantRole) {
    KEELSON_LOG(logger, kInfo, "granted a role to a user", {"user-name", name},
                {"user-roles", roles}, {"added-role-name", change.role});
  } else if (kind == AuthKind::kUserRevokeRole) {
    KEELSON_LOG(logger, kInfo, "revoked a role from a user", {"user-name", name},
                {"old-user-roles", old_roles}, {"new-user-roles", roles},
                {"revoked-role-name", change.role});
  } else if (kind == AuthKind::kRoleAdd) {
    KEELSON_LOG(logger, kInfo, "created a role", {"role-name", name});
  } else if (kind == AuthKind::kRoleDelete) {
    KEELSON_LOG(logger, kInfo, "deleted a role", {"role-name", name});
  } else if (kind == AuthKind::kRoleGrantPermission) {
    // etcd's wording, although `name` is a role.
    KEELSON_LOG(logger, kInfo, "granted/updated a permission to a user", {"user-name", name},
                {"permission-name", access_name(permission.access)}, {"key", permission.key},
                {"range-end", permission.range_end});
  } else if (kind == AuthKind::kRoleRevokePermission) {
    KEELSON_LOG(logger, kInfo, "revoked a permission on range", {"role-name", name},
                {"key", permission.key}, {"range-end", permission.range_end});
  }
}

void update_tokens(model::SimpleTokens& tokens, AuthKind kind, const engine::AuthArguments& change,
                   Index index, std::string& response) {
  if (kind == AuthKind::kAuthenticate && !change.token_prefix.empty()) {
    // etcd appends its consistent index, which is still that of the previous entry.
    const std::string token = change.token_prefix + "." + std::to_string(index.value() - 1);
    tokens.add(token, change.name);
    base::wire::append_bytes(response, 2, token);
  } else if (kind == AuthKind::kUserDelete || kind == AuthKind::kUserChangePassword) {
    tokens.revoke_user(change.name);
  } else if (kind == AuthKind::kDisable) {
    tokens.revoke_all();
  }
}

}  // namespace

engine::Applied apply_auth_entry(const Environment& env, engine::Engine& engine, const Work& work,
                                 base::MonotonicTime now) {
  const auto before = engine.applied_auth_rules();
  engine::Applied applied = engine.apply(work.pending.command, work.index, work.term, now);
  if (applied.error != model::Error::kNone) return applied;
  const auto& request = std::get<model::AuthRequest>(work.pending.command.body);
  engine::AuthArguments change;
  KEELSON_CHECK(engine::decode(request, change), "the engine has decoded this request");
  log_auth_change(env.logger, request.kind, change, *before, *engine.applied_auth_rules());
  if (model::SimpleTokens* tokens = env.options.simple_tokens) {
    update_tokens(*tokens, request.kind, change, work.index, applied.body);
  }
  return applied;
}

}  // namespace keelson::store
