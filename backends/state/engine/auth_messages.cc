#include "backends/state/engine/auth_messages.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "api/proto/auth.pb.h"
#include "api/proto/stored.pb.h"
#include "backends/state/engine/parse_row.h"

namespace keelson::engine {

namespace {

Permission to_permission(const authpb::Permission& message) {
  return {static_cast<Access>(message.permtype()), message.key(), message.range_end()};
}

// Each overload copies the fields that a request has besides the name.
void copy_arguments(const storedpb::NamedRequest&, AuthArguments&) {}
void copy_arguments(const storedpb::LoginRequest& request, AuthArguments& out) {
  out.token_prefix = request.simple_token();
}
void copy_arguments(const storedpb::UserAddRequest& request, AuthArguments& out) {
  out.options = request.options();
  out.hashed_password = request.hashed_password();
}
void copy_arguments(const storedpb::ChangePasswordRequest& request, AuthArguments& out) {
  out.hashed_password = request.hashed_password();
}
void copy_arguments(const storedpb::UserRoleRequest& request, AuthArguments& out) {
  out.role = request.role();
}
void copy_arguments(const storedpb::GrantPermissionRequest& request, AuthArguments& out) {
  if (request.has_permission()) out.permission = to_permission(request.permission());
}
void copy_arguments(const storedpb::RevokePermissionRequest& request, AuthArguments& out) {
  out.permission = Permission{.key = request.key(), .range_end = request.range_end()};
}

template <class Request>
bool decode_arguments(std::string_view bytes, AuthArguments& out) {
  Request request;
  if (!parse_message(bytes, request)) return false;
  out.name = request.name();
  copy_arguments(request, out);
  return true;
}

}  // namespace

bool User::has_no_password() const {
  authpb::UserAddOptions message;
  return options && parse_message(*options, message) && message.no_password();
}

std::string encode_row(std::string_view name, const User& user) {
  storedpb::User row;
  row.set_name(std::string(name));
  row.set_password_hash(user.password_hash);
  for (const std::string& role : user.roles) row.add_roles(role);
  if (user.options) row.set_options(*user.options);
  return row.SerializeAsString();
}

std::string encode_row(std::string_view name, const Role& role) {
  authpb::Role row;
  row.set_name(std::string(name));
  for (const Permission& permission : role.permissions) {
    authpb::Permission& message = *row.add_keypermission();
    message.set_permtype(static_cast<authpb::Permission::Type>(permission.access));
    message.set_key(permission.key);
    message.set_range_end(permission.range_end);
  }
  return row.SerializeAsString();
}

bool decode(std::string_view row, User& out) {
  storedpb::User user;
  if (!parse_row(row, user)) return false;
  out.password_hash = user.password_hash();
  out.roles.assign(user.roles().begin(), user.roles().end());
  if (user.has_options()) out.options = user.options();
  return true;
}

bool decode(std::string_view row, Role& out) {
  authpb::Role role;
  if (!parse_row(row, role)) return false;
  for (const authpb::Permission& permission : role.keypermission()) {
    if (has_mistyped_field(permission)) return false;
    out.permissions.push_back(to_permission(permission));
  }
  return true;
}

bool decode(const model::AuthRequest& request, AuthArguments& out) {
  using enum model::AuthRequest::Kind;
  switch (request.kind) {
    case kAuthenticate:
      return decode_arguments<storedpb::LoginRequest>(request.message, out);
    case kUserAdd:
      return decode_arguments<storedpb::UserAddRequest>(request.message, out);
    case kUserChangePassword:
      return decode_arguments<storedpb::ChangePasswordRequest>(request.message, out);
    case kUserGrantRole:
    case kUserRevokeRole:
      return decode_arguments<storedpb::UserRoleRequest>(request.message, out);
    case kRoleGrantPermission:
      return decode_arguments<storedpb::GrantPermissionRequest>(request.message, out);
    case kRoleRevokePermission:
      return decode_arguments<storedpb::RevokePermissionRequest>(request.message, out);
    default:
      return decode_arguments<storedpb::NamedRequest>(request.message, out);
  }
}

std::optional<std::string> decode_password_hash(std::string_view base64) {
  std::string text(base64);
  std::erase_if(text, [](char c) { return c == '\r' || c == '\n'; });
  // Unlike Go, Abseil accepts other white space, missing padding and '.' as padding.
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(c) || c == '+' || c == '/' || c == '=';
  };
  if (text.size() % 4 != 0 || !std::ranges::all_of(text, allowed)) return std::nullopt;
  std::string hash;
  if (!absl::Base64Unescape(text, &hash)) return std::nullopt;
  return hash;
}

}  // namespace keelson::engine
