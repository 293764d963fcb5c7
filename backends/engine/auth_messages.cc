#include "backends/engine/auth_messages.h"

#include "api/base/wire.h"

namespace keelson::engine {

namespace wire = base::wire;

namespace {

bool decode_permission(std::string_view bytes, Permission& out) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.access = static_cast<Access>(reader.int32());
    if (reader.field() == 2) out.key = reader.bytes();
    if (reader.field() == 3) out.range_end = reader.bytes();
  }
  return reader.ok();
}

}  // namespace

bool User::has_no_password() const {
  if (!options) return false;
  bool no_password = false;
  wire::Reader reader(*options);
  while (reader.next()) {
    if (reader.field() == 1 && reader.type() == wire::kVarint) no_password = reader.boolean();
  }
  return no_password;
}

std::string encode_row(std::string_view name, const User& user) {
  std::string out;
  wire::append_bytes(out, 1, name);
  wire::append_bytes(out, 2, user.password_hash);
  for (const std::string& role : user.roles) wire::append_message(out, 3, role);
  if (user.options) wire::append_message(out, 4, *user.options);
  return out;
}

std::string encode_row(std::string_view name, const Role& role) {
  std::string out;
  wire::append_bytes(out, 1, name);
  for (const Permission& permission : role.permissions) {
    std::string message;
    wire::append_int(message, 1, static_cast<int32_t>(permission.access));
    wire::append_bytes(message, 2, permission.key);
    wire::append_bytes(message, 3, permission.range_end);
    wire::append_message(out, 2, message);
  }
  return out;
}

bool decode(std::string_view row, User& out) {
  wire::Reader reader(row);
  while (reader.next()) {
    if (reader.field() == 2) out.password_hash = reader.bytes();
    if (reader.field() == 3) out.roles.emplace_back(reader.bytes());
    if (reader.field() == 4) out.options = std::string(reader.bytes());
  }
  return reader.ok();
}

bool decode(std::string_view row, Role& out) {
  wire::Reader reader(row);
  while (reader.next()) {
    if (reader.field() != 2) continue;
    if (!decode_permission(reader.bytes(), out.permissions.emplace_back())) return false;
  }
  return reader.ok();
}

bool decode(const model::AuthRequest& request, AuthArguments& out) {
  using enum model::AuthRequest::Kind;
  const model::AuthRequest::Kind kind = request.kind;
  Permission permission;
  bool has_permission = kind == kRoleRevokePermission;
  wire::Reader reader(request.message);
  while (reader.next()) {
    if (reader.type() != wire::kBytes) continue;  // an unknown field, which etcd passes along
    const uint32_t field = reader.field();
    const std::string_view value = reader.bytes();
    if (field == 1) out.name = value;
    if (kind == kUserAdd && field == 3) out.options = value;
    if (kind == kUserAdd && field == 4) out.hashed_password = value;
    if (kind == kUserChangePassword && field == 3) out.hashed_password = value;
    if ((kind == kUserGrantRole || kind == kUserRevokeRole) && field == 2) out.role = value;
    if (kind == kRoleRevokePermission && field == 2) permission.key = value;
    if (kind == kRoleRevokePermission && field == 3) permission.range_end = value;
    if (kind == kRoleGrantPermission && field == 2) {
      has_permission = true;
      if (!decode_permission(value, permission)) return false;
    }
  }
  if (has_permission) out.permission = permission;
  return reader.ok();
}

std::optional<std::string> decode_password_hash(std::string_view base64) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string out;
  size_t digits = 0, padding = 0;
  uint32_t bits = 0;
  for (const char c : base64) {
    if (c == '\r' || c == '\n') continue;
    if (c == '=') {
      ++padding;
      continue;
    }
    const size_t digit = kDigits.find(c);
    if (digit == std::string_view::npos || padding > 0) return std::nullopt;
    bits = bits << 6 | static_cast<uint32_t>(digit);
    // Each digit but the first of a group of four completes one byte.
    const size_t position = digits++ % 4;
    if (position > 0) out.push_back(static_cast<char>(bits >> (6 - 2 * position)));
  }
  if (padding > 2 || (digits + padding) % 4 != 0) return std::nullopt;
  return out;
}

}  // namespace keelson::engine
