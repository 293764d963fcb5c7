// The rows of a checkpoint that say whether auth is enabled and enforced.
//
// Release 90ca7ac kept the auth rows of a migrated store but served everybody, so the log of such a
// store holds acknowledged writes without a user. The same entries in etcd's log were rejected. The
// checkpoint tells the two apart: a store with "unchecked writes" applies them. This concerns the
// log only; clients are rejected before they reach it. See docs/operating/auth.md.
#pragma once

#include <string>
#include <string_view>

#include "api/base/ids.h"
#include "backends/contract/checkpoint.h"

namespace keelson::backends {

// Of bucket `auth`.
inline constexpr std::string_view kAuthEnabledKey = "authEnabled";
inline constexpr std::string_view kAuthRevisionKey = "authRevision";

// `checkpoint` is a CheckpointSource or a CheckpointReader.
template <class Checkpoint>
bool auth_enabled(Checkpoint& checkpoint) {
  return find_row(checkpoint, Bucket::kAuth, kAuthEnabledKey) == "\1";
}

// Of bucket `meta`: the values of --force-disable-auth that the store ignores, as big-endian
// numbers of 8 bytes. Absent if there are none.
inline constexpr std::string_view kIgnoredForceDisableKey = "keelsonIgnoredForceDisableAuth";
// An Alarm GET with this user in its header adds the header's auth revision to those values. In
// etcd and in older releases that entry changes nothing.
inline constexpr std::string_view kIgnoreForceDisableUser = "keelson --force-disable-auth ignored";

// Of bucket `meta`, where it sorts last; only while auth is enabled. Without the row, writes are
// checked in a Raft log and unchecked in an SQL log, to which no etcd writes.
inline constexpr std::string_view kUncheckedWritesKey = "uncheckedWrites";
inline constexpr std::string_view kWritesChecked = "no";

// The value that means yes; any other means no. It names the checkpoint's index so that it expires
// when etcd, which keeps unknown rows, applies an entry to the file.
inline std::string unchecked_writes_value(Index checkpoint) {
  return std::to_string(checkpoint.value());
}

}  // namespace keelson::backends
