// The errors of a database, as status codes. Unless the connection was lost, a statement that
// failed has had no effect. Pure.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace keelson::sql {

// A commit in progress may or may not have happened, and the session can only be destroyed.
inline constexpr absl::StatusCode kConnectionLost = absl::StatusCode::kUnavailable;
// Another transaction came first: a unique key, a deadlock or a serialization failure.
inline constexpr absl::StatusCode kConflict = absl::StatusCode::kAborted;
// The database is full or read-only, but serves reads.
inline constexpr absl::StatusCode kNoWrites = absl::StatusCode::kResourceExhausted;
// An append was refused because it would take the disk space that deletes and compactions need.
inline constexpr absl::StatusCode kOnlyReserveLeft = absl::StatusCode::kOutOfRange;
// The writer's keyring is outdated (keyring_fence.h).
inline constexpr absl::StatusCode kStaleKeyring = absl::StatusCode::kPermissionDenied;
// Anything else, such as missing privileges or a missing table.
inline constexpr absl::StatusCode kRejected = absl::StatusCode::kFailedPrecondition;

inline absl::Status error(absl::StatusCode code, const std::string& message) {
  return {code, message};
}

// For a statement that reached another server than the one that its caller has verified.
inline absl::Status other_server_error() {
  return error(kConnectionLost,
               "the statement reached another database server: there was a failover or a restore, "
               "or a proxy sends some statements to a replica");
}

// For a query with the condition {writable} that returned no row.
inline absl::Status not_writable_error() {
  return error(kConnectionLost,
               "the database server is in recovery or a replica, or the database is incomplete "
               "because a dump is being restored; a proxy must send all statements to the primary");
}

}  // namespace keelson::sql
