#include "cli/migrate/fetch_auth.h"

#include <memory>
#include <utility>

#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/state/engine/auth_messages.h"
#include "backends/state/engine/auth_state.h"

namespace keelson::migrate {

namespace {

bool read_user_row(std::string_view row, live::AuthData::User& out) {
  engine::User user;
  if (!engine::decode(row, user)) return false;
  out = {user.password_hash, user.has_no_password(), {user.roles.begin(), user.roles.end()}};
  return true;
}

bool read_role_row(std::string_view row, live::AuthData::Role& out) {
  engine::Role role;
  if (!engine::decode(row, role)) return false;
  for (const engine::Permission& permission : role.permissions) {
    // Old versions of etcd stored these. They match no key, and no server accepts them today.
    if (permission.key.empty() || permission.range().empty()) continue;
    const model::PermissionRange range(permission.key, permission.range_end);
    const bool both = permission.access == engine::Access::kReadWrite;
    if (both || permission.access == engine::Access::kRead) out[range].read = true;
    if (both || permission.access == engine::Access::kWrite) out[range].write = true;
  }
  return true;
}

absl::StatusOr<live::AuthData> read_auth_rows(backends::CheckpointReader& rows) {
  using backends::Bucket;
  live::AuthData out;
  engine::AuthState state;
  for (const Bucket bucket : {Bucket::kAuth, Bucket::kAuthUsers, Bucket::kAuthRoles}) {
    bool valid = true;
    rows.rows(bucket, [&](std::string_view key, std::string_view row) {
      if (bucket == Bucket::kAuth) valid = state.restore_row(bucket, key, row);
      if (bucket == Bucket::kAuthUsers) valid = read_user_row(row, out.users[std::string(key)]);
      if (bucket == Bucket::kAuthRoles) valid = read_role_row(row, out.roles[std::string(key)]);
      return valid;
    });
    KEELSON_RETURN_IF_ERROR(rows.failure());
    if (!valid) return absl::DataLossError("corrupt row in " + std::string(bucket_name(bucket)));
  }
  out.status = {state.enabled(), state.revision()};
  return out;
}

absl::StatusOr<live::AuthData> download_auth(const std::string& endpoint, const EtcdAccess& access,
                                             const Parts& parts) {
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                           download_snapshot(endpoint, access, parts));
  KEELSON_ASSIGN_OR_RETURN(const auto rows, native::CheckpointFile::open(std::move(file)));
  return read_auth_rows(*rows);
}

}  // namespace

absl::StatusOr<live::AuthData> fetch_auth(const std::string& endpoint, const EtcdAccess& access,
                                          const Parts& parts) {
  absl::StatusOr<live::AuthData> auth = download_auth(endpoint, access, parts);
  if (auth.ok()) return auth;
  return base::with_context("cannot read a snapshot of " + endpoint + " in $TMPDIR", auth.status());
}

}  // namespace keelson::migrate
