// The permission table: who may call each method while auth is enabled. The rules are those of etcd
// 3.7. Deny by default: add_unary() and add_stream() do not compile for a method without a row.
#pragma once

#include <string_view>

namespace keelson::rpc {

enum class AccessRule {
  kPublic,     // credentials are ignored
  kDelegated,  // the handler only calls other methods, with the client's credentials
  kOptional,   // anybody, but a token must be valid
  // A user with permission for the request's keys. The handler reports Identity::error, because
  // etcd validates the request first, and fails a single watch instead of its stream.
  kKeys,
  kUser,  // any user; the handler checks what the row's comment adds
  kRoot,  // a user with the root role
};

struct AccessRow {
  std::string_view path;
  AccessRule rule;
};

inline constexpr AccessRow kAccessTable[] = {
    {"/etcdserverpb.KV/Range", AccessRule::kKeys},
    {"/etcdserverpb.KV/RangeStream", AccessRule::kKeys},
    {"/etcdserverpb.KV/Put", AccessRule::kKeys},
    {"/etcdserverpb.KV/DeleteRange", AccessRule::kKeys},
    {"/etcdserverpb.KV/Txn", AccessRule::kKeys},
    {"/etcdserverpb.KV/Compact", AccessRule::kRoot},
    {"/etcdserverpb.Watch/Watch", AccessRule::kKeys},
    {"/etcdserverpb.Lease/LeaseGrant", AccessRule::kUser},
    {"/etcdserverpb.Lease/LeaseRevoke", AccessRule::kUser},      // who may write its keys
    {"/etcdserverpb.Lease/LeaseKeepAlive", AccessRule::kUser},   // who may write its keys
    {"/etcdserverpb.Lease/LeaseTimeToLive", AccessRule::kUser},  // who may read the listed keys
    {"/etcdserverpb.Lease/LeaseLeases", AccessRule::kUser},      // who may read all leased keys
    {"/etcdserverpb.Cluster/MemberList", AccessRule::kUser},
    {"/etcdserverpb.Cluster/MemberAdd", AccessRule::kRoot},
    {"/etcdserverpb.Cluster/MemberRemove", AccessRule::kRoot},
    {"/etcdserverpb.Cluster/MemberUpdate", AccessRule::kRoot},
    {"/etcdserverpb.Cluster/MemberPromote", AccessRule::kRoot},
    {"/etcdserverpb.Maintenance/Status", AccessRule::kUser},
    {"/etcdserverpb.Maintenance/Alarm", AccessRule::kUser},  // root, except for GET
    {"/etcdserverpb.Maintenance/Defragment", AccessRule::kRoot},
    {"/etcdserverpb.Maintenance/Hash", AccessRule::kRoot},
    {"/etcdserverpb.Maintenance/HashKV", AccessRule::kRoot},
    {"/etcdserverpb.Maintenance/Snapshot", AccessRule::kRoot},
    {"/etcdserverpb.Maintenance/MoveLeader", AccessRule::kRoot},
    {"/etcdserverpb.Maintenance/Downgrade", AccessRule::kRoot},
    {"/etcdserverpb.Auth/Authenticate", AccessRule::kPublic},
    {"/etcdserverpb.Auth/AuthStatus", AccessRule::kOptional},
    {"/etcdserverpb.Auth/UserGet", AccessRule::kUser},  // root, or that user
    {"/etcdserverpb.Auth/RoleGet", AccessRule::kUser},  // root, or a user with that role
    {"/etcdserverpb.Auth/AuthEnable", AccessRule::kRoot},
    {"/etcdserverpb.Auth/AuthDisable", AccessRule::kRoot},
    {"/etcdserverpb.Auth/UserAdd", AccessRule::kRoot},
    {"/etcdserverpb.Auth/UserList", AccessRule::kRoot},
    {"/etcdserverpb.Auth/UserDelete", AccessRule::kRoot},
    {"/etcdserverpb.Auth/UserChangePassword", AccessRule::kRoot},
    {"/etcdserverpb.Auth/UserGrantRole", AccessRule::kRoot},
    {"/etcdserverpb.Auth/UserRevokeRole", AccessRule::kRoot},
    {"/etcdserverpb.Auth/RoleAdd", AccessRule::kRoot},
    {"/etcdserverpb.Auth/RoleList", AccessRule::kRoot},
    {"/etcdserverpb.Auth/RoleDelete", AccessRule::kRoot},
    {"/etcdserverpb.Auth/RoleGrantPermission", AccessRule::kRoot},
    {"/etcdserverpb.Auth/RoleRevokePermission", AccessRule::kRoot},
    {"/v3lockpb.Lock/Lock", AccessRule::kDelegated},
    {"/v3lockpb.Lock/Unlock", AccessRule::kDelegated},
    {"/v3electionpb.Election/Campaign", AccessRule::kDelegated},
    {"/v3electionpb.Election/Proclaim", AccessRule::kDelegated},
    {"/v3electionpb.Election/Leader", AccessRule::kDelegated},
    {"/v3electionpb.Election/Observe", AccessRule::kDelegated},
    {"/v3electionpb.Election/Resign", AccessRule::kDelegated},
    {"/keelson.Encryption/Status", AccessRule::kRoot},
    {"/keelson.Encryption/Verify", AccessRule::kRoot},
    {"/keelson.Encryption/Rotate", AccessRule::kRoot},
    {"/keelson.Backup/Now", AccessRule::kRoot},
    {"/keelson.Diagnostics/Inspect", AccessRule::kRoot},
    {"/keelson.Diagnostics/Doctor", AccessRule::kRoot},
    {"/keelson.Diagnostics/Quotas", AccessRule::kRoot},
    {"/grpc.health.v1.Health/Check", AccessRule::kPublic},
    {"/grpc.health.v1.Health/List", AccessRule::kPublic},
    {"/grpc.health.v1.Health/Watch", AccessRule::kPublic},
    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", AccessRule::kPublic},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", AccessRule::kPublic},
};

// Never defined: its name is the compiler's error message.
void add_a_row_for_this_method_to_kAccessTable();

// The path of a method that has a row. Converts from a string literal.
class MethodPath {
 public:
  consteval MethodPath(const char* path) : row_(find(path)) {}

  constexpr std::string_view text() const { return row_.path; }
  constexpr AccessRule rule() const { return row_.rule; }

 private:
  static constexpr AccessRow find(std::string_view path) {
    for (const AccessRow& row : kAccessTable) {
      if (row.path == path) return row;
    }
    add_a_row_for_this_method_to_kAccessTable();
    return {};
  }

  AccessRow row_;
};

}  // namespace keelson::rpc
