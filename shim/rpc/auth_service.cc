#include "shim/rpc/auth_service.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/model/auth.h"
#include "api/proto/rpc.pb.h"
#include "shim/auth/authenticator.h"
#include "shim/rpc/admin_method.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/grant_check.h"
#include "shim/rpc/typed_method.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {
namespace {

using auth::Identity;
using model::AuthRules;
using model::Error;
using transport::CallPtr;
using AuthKind = model::AuthRequest::Kind;
namespace pb = etcdserverpb;

// --- changes, which go through the log ---

void propose_auth(ServiceContext& context, CallPtr call, AuthKind kind, std::string message,
                  const Identity& identity) {
  // Applying the entry would fail in the same way, and anonymous clients must not fill the log.
  if (identity.user.empty() && context.store.auth_rules()->enabled()) {
    return fail(*call, Error::kUserEmpty);
  }
  model::Command command;
  const std::string_view stored = init_command(command, call, identity, std::move(message));
  command.body = model::AuthRequest{kind, stored};
  context.store.propose(std::move(command), [&context, call = std::move(call)](model::Reply reply) {
    answer(*call, context, std::move(reply));
  });
}

template <AuthKind kKind, class Request>
void change_auth(ServiceContext& context, CallPtr call, const Request& request,
                 const Identity& identity) {
  propose_auth(context, std::move(call), kKind, request.SerializeAsString(), identity);
}

void enable_auth(ServiceContext& context, CallPtr call, const pb::AuthEnableRequest& request,
                 const Identity& identity) {
  // It would lock every password user out.
  if (context.authenticator->has_invalid_options()) return fail(*call, Error::kBadTokenOptions);
  change_auth<AuthKind::kEnable>(context, std::move(call), request, identity);
}

// A request that is invalid, or whose caller is no administrator, passes: it gets etcd's error
// later, which reveals nothing about the role.
absl::Status check_grant(const AuthRules& rules, const model::Caller& caller,
                         const pb::AuthRoleGrantPermissionRequest& request) {
  if (rules.check_admin(caller) != Error::kNone || !request.has_perm()) return absl::OkStatus();
  const std::optional<std::vector<model::Permission>> held = rules.find_role(request.name());
  if (!held) return absl::OkStatus();
  const authpb::Permission& asked = request.perm();
  return check_grant_takes_effect(
      *held, {static_cast<model::Access>(asked.permtype()), asked.key(), asked.range_end()});
}

// The barrier makes the check see the grants that other members have acknowledged.
void grant_permission(ServiceContext& context, CallPtr call,
                      const pb::AuthRoleGrantPermissionRequest& request, const Identity& identity) {
  context.store.read_barrier([&context, call = std::move(call), request, identity](Error error) {
    if (error != Error::kNone) return fail(*call, error);
    const absl::Status status =
        check_grant(*context.store.auth_rules(), identity.caller(), request);
    if (!status.ok()) return fail_with(*call, status);
    change_auth<AuthKind::kRoleGrantPermission>(context, call, request, identity);
  });
}

template <class Request>
auth::PasswordRequest password_request(const CallPtr& call, const Request& request) {
  return {request.name(), request.password(), [call] { return call->cancelled(); },
          call->peer().address};
}

// Proposes `logged` with the hash of the password. A password itself never reaches the log.
template <AuthKind kKind, class Request>
void hash_and_propose(ServiceContext& context, CallPtr call, auth::PasswordRequest password,
                      Request logged, const Identity& identity) {
  auto hashed = [&context, identity, call = std::move(call),
                 logged = std::move(logged)](const auth::HashedPassword& result) mutable {
    if (result.error != Error::kNone) return fail(*call, result.error);
    logged.set_hashedpassword(result.base64);
    change_auth<kKind>(context, std::move(call), logged, identity);
  };
  context.authenticator->hash(std::move(password), std::move(hashed));
}

void add_user(ServiceContext& context, CallPtr call, const pb::AuthUserAddRequest& request,
              const Identity& identity) {
  constexpr AuthKind kKind = AuthKind::kUserAdd;
  pb::AuthUserAddRequest logged;
  logged.set_name(request.name());
  if (request.has_options()) *logged.mutable_options() = request.options();
  if (request.options().no_password()) return change_auth<kKind>(context, call, logged, identity);
  hash_and_propose<kKind>(context, call, password_request(call, request), logged, identity);
}

// As in etcd, a request without a password sets the hash that it carries.
void change_password(ServiceContext& context, CallPtr call,
                     const pb::AuthUserChangePasswordRequest& request, const Identity& identity) {
  constexpr AuthKind kKind = AuthKind::kUserChangePassword;
  if (request.password().empty()) return change_auth<kKind>(context, call, request, identity);
  pb::AuthUserChangePasswordRequest logged;
  logged.set_name(request.name());
  hash_and_propose<kKind>(context, call, password_request(call, request), logged, identity);
}

void log_in(ServiceContext& context, CallPtr call, const pb::AuthenticateRequest& request) {
  context.authenticator->login(
      password_request(call, request),
      [&context, call](model::Reply reply) { answer(*call, context, std::move(reply)); });
}

// --- queries; etcd writes them to its log, but a read barrier gives the same guarantee ---

Error run_query(const AuthRules& rules, const model::Caller&, const pb::AuthStatusRequest&,
                pb::AuthStatusResponse& out) {
  out.set_enabled(rules.enabled());
  out.set_authrevision(rules.revision());
  return Error::kNone;
}

Error run_query(const AuthRules& rules, const model::Caller& caller, const pb::AuthUserListRequest&,
                pb::AuthUserListResponse& out) {
  if (const Error denied = rules.check_admin(caller); denied != Error::kNone) return denied;
  for (std::string& name : rules.user_names()) out.add_users(std::move(name));
  return Error::kNone;
}

Error run_query(const AuthRules& rules, const model::Caller& caller, const pb::AuthRoleListRequest&,
                pb::AuthRoleListResponse& out) {
  if (const Error denied = rules.check_admin(caller); denied != Error::kNone) return denied;
  for (std::string& name : rules.role_names()) out.add_roles(std::move(name));
  return Error::kNone;
}

Error run_query(const AuthRules& rules, const model::Caller& caller,
                const pb::AuthUserGetRequest& request, pb::AuthUserGetResponse& out) {
  const Error denied = rules.check_admin(caller);
  if (denied != Error::kNone && request.name() != caller.user) return denied;
  const std::optional<model::UserInfo> user = rules.find_user(request.name());
  if (!user) return Error::kUserNotFound;
  for (const std::string& role : user->roles) out.add_roles(role);
  return Error::kNone;
}

Error run_query(const AuthRules& rules, const model::Caller& caller,
                const pb::AuthRoleGetRequest& request, pb::AuthRoleGetResponse& out) {
  if (const Error denied = rules.check_admin(caller); denied != Error::kNone) {
    const std::optional<model::UserInfo> user = rules.find_user(caller.user);
    if (!user || !std::ranges::binary_search(user->roles, request.role())) return denied;
  }
  std::optional<std::vector<model::Permission>> permissions = rules.find_role(request.role());
  if (!permissions) return Error::kRoleNotFound;
  if (request.role() == model::kRootRole) {
    permissions->assign(1, {model::Access::kReadWrite, "", std::string(1, '\0')});
  }
  for (const model::Permission& permission : *permissions) {
    authpb::Permission& listed = *out.add_perm();
    listed.set_permtype(static_cast<authpb::Permission::Type>(permission.access));
    listed.set_key(permission.key);
    listed.set_range_end(permission.range_end);
  }
  return Error::kNone;
}

template <class Request, class Response>
void query_auth(ServiceContext& context, CallPtr call, const Request& request,
                const Identity& identity) {
  context.store.read_barrier([&context, call = std::move(call), request, identity](Error error) {
    if (error != Error::kNone) return fail(*call, error);
    const model::StoreStatus now = context.store.status();
    auto response = make_response<Response>(context, now.revision, now.term);
    error = run_query(*context.store.auth_rules(), identity.caller(), request, response);
    if (error != Error::kNone) return fail(*call, error);
    respond(*call, response);
  });
}

}  // namespace

void add_auth_methods(transport::MethodTable& table, ServiceContext& context) {
  KEELSON_CHECK(context.authenticator != nullptr, "the Auth service needs an authenticator");
  add_unary(table, context, "/etcdserverpb.Auth/Authenticate", typed<log_in>);
  add_unary(table, context, "/etcdserverpb.Auth/AuthEnable", typed<enable_auth>);
  add_unary(table, context, "/etcdserverpb.Auth/AuthDisable",
            typed<change_auth<AuthKind::kDisable, pb::AuthDisableRequest>>);
  add_unary(table, context, "/etcdserverpb.Auth/AuthStatus",
            typed<query_auth<pb::AuthStatusRequest, pb::AuthStatusResponse>>);
  add_unary(table, context, "/etcdserverpb.Auth/UserAdd", typed<add_user>);
  add_unary(table, context, "/etcdserverpb.Auth/UserChangePassword", typed<change_password>);
  add_unary(table, context, "/etcdserverpb.Auth/UserDelete",
            typed<change_auth<AuthKind::kUserDelete, pb::AuthUserDeleteRequest>>);
  add_unary(table, context, "/etcdserverpb.Auth/UserGrantRole",
            typed<change_auth<AuthKind::kUserGrantRole, pb::AuthUserGrantRoleRequest>>);
  add_unary(table, context, "/etcdserverpb.Auth/UserRevokeRole",
            typed<change_auth<AuthKind::kUserRevokeRole, pb::AuthUserRevokeRoleRequest>>);
  add_unary(table, context, "/etcdserverpb.Auth/RoleAdd",
            typed<change_auth<AuthKind::kRoleAdd, pb::AuthRoleAddRequest>>);
  add_unary(table, context, "/etcdserverpb.Auth/RoleDelete",
            typed<change_auth<AuthKind::kRoleDelete, pb::AuthRoleDeleteRequest>>);
  add_unary(table, context, "/etcdserverpb.Auth/RoleGrantPermission", typed<grant_permission>);
  add_unary(
      table, context, "/etcdserverpb.Auth/RoleRevokePermission",
      typed<change_auth<AuthKind::kRoleRevokePermission, pb::AuthRoleRevokePermissionRequest>>);
  add_unary(table, context, "/etcdserverpb.Auth/UserGet",
            typed<query_auth<pb::AuthUserGetRequest, pb::AuthUserGetResponse>>);
  add_unary(table, context, "/etcdserverpb.Auth/UserList",
            typed<query_auth<pb::AuthUserListRequest, pb::AuthUserListResponse>>);
  add_unary(table, context, "/etcdserverpb.Auth/RoleGet",
            typed<query_auth<pb::AuthRoleGetRequest, pb::AuthRoleGetResponse>>);
  add_unary(table, context, "/etcdserverpb.Auth/RoleList",
            typed<query_auth<pb::AuthRoleListRequest, pb::AuthRoleListResponse>>);
}

}  // namespace keelson::rpc
