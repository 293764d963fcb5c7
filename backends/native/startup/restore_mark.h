// The mark of a member that was restored from a snapshot, and whose data no quorum has confirmed
// yet.
//
// Every restore begins the same log, so Raft cannot tell members apart that were restored from
// different snapshots. Nor does it notice that it replays an old cluster's entries on a restored
// state. Only a comparison of the data shows that (shim/cluster/data_check.h). The mark is a file,
// so that a member that fails the comparison does not escape it by a restart.
//
// Thread-safe. All of these block.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "api/base/file.h"

namespace keelson::native {

inline constexpr char kRestoreMark[] = "unconfirmed-restore";  // in DATA_DIR/member

// Durable on return.
absl::Status set_restore_mark(base::FileSystem& files, const std::string& data_dir);
bool has_restore_mark(base::FileSystem& files, const std::string& data_dir);
// Not synced: a mark that comes back after a crash only costs another comparison.
absl::Status remove_restore_mark(base::FileSystem& files, const std::string& data_dir);

}  // namespace keelson::native
