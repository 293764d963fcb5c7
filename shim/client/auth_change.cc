#include "shim/client/auth_change.h"

#include <grpcpp/channel.h>
#include <openssl/rand.h>

#include <string>

#include "absl/strings/escaping.h"
#include "api/base/check.h"
#include "api/proto/rpc.grpc.pb.h"

namespace keelson::client {

namespace {

using AuthStub = etcdserverpb::Auth::Stub;
using model::AuthChange;

template <class Request, class Response, class Fill>
absl::Status call_auth(Connection& connection,
                       grpc::Status (AuthStub::*method)(grpc::ClientContext*, const Request&,
                                                        Response*),
                       const Fill& fill) {
  Request request;
  fill(request);
  Response response;
  AuthStub stub(connection.channel());
  return connection.call(
      [&](grpc::ClientContext* context) { return (stub.*method)(context, request, &response); });
}

std::string random_password() {
  unsigned char bytes[32];
  KEELSON_CHECK(RAND_bytes(bytes, sizeof bytes) == 1, "OpenSSL has random bytes");
  return absl::Base64Escape(std::string(std::begin(bytes), std::end(bytes)));
}

authpb::Permission::Type permission_type(const model::RangeAccess& access) {
  if (access.read && access.write) return authpb::Permission::READWRITE;
  return access.read ? authpb::Permission::READ : authpb::Permission::WRITE;
}

}  // namespace

absl::Status send_auth_change(Connection& connection, const AuthChange& change) {
  using enum AuthChange::Kind;
  switch (change.kind) {
    case kEnable:
      return call_auth(connection, &AuthStub::AuthEnable, [](auto&) {});
    case kDisable:
      return call_auth(connection, &AuthStub::AuthDisable, [](auto&) {});
    case kAddUser:
      return call_auth(connection, &AuthStub::UserAdd, [&](auto& request) {
        request.set_name(change.user);
        request.mutable_options()->set_no_password(change.no_password);
        // etcd ignores hashedPassword in this request, and would accept the empty password.
        if (!change.no_password) request.set_password(random_password());
      });
    case kDeleteUser:
      return call_auth(connection, &AuthStub::UserDelete,
                       [&](auto& request) { request.set_name(change.user); });
    case kSetPassword:
      return call_auth(connection, &AuthStub::UserChangePassword, [&](auto& request) {
        request.set_name(change.user);
        request.set_hashedpassword(absl::Base64Escape(change.password_hash));
      });
    case kGrantRole:
      return call_auth(connection, &AuthStub::UserGrantRole, [&](auto& request) {
        request.set_user(change.user);
        request.set_role(change.role);
      });
    case kRevokeRole:
      return call_auth(connection, &AuthStub::UserRevokeRole, [&](auto& request) {
        request.set_name(change.user);
        request.set_role(change.role);
      });
    case kAddRole:
      return call_auth(connection, &AuthStub::RoleAdd,
                       [&](auto& request) { request.set_name(change.role); });
    case kDeleteRole:
      return call_auth(connection, &AuthStub::RoleDelete,
                       [&](auto& request) { request.set_role(change.role); });
    case kGrantPermission:
      return call_auth(connection, &AuthStub::RoleGrantPermission, [&](auto& request) {
        request.set_name(change.role);
        request.mutable_perm()->set_permtype(permission_type(change.access));
        request.mutable_perm()->set_key(change.range.first);
        request.mutable_perm()->set_range_end(change.range.second);
      });
    case kRevokePermission:
      return call_auth(connection, &AuthStub::RoleRevokePermission, [&](auto& request) {
        request.set_role(change.role);
        request.set_key(change.range.first);
        request.set_range_end(change.range.second);
      });
  }
  return absl::InternalError("unknown kind of auth change");
}

}  // namespace keelson::client
