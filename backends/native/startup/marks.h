// Empty files in DATA_DIR/member, by which a start tells later ones what the log does not show.
// Thread-safe. All of these block.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "api/base/file.h"

namespace keelson::native {

// The member was restored from a snapshot, and no quorum has confirmed its data yet. Every restore
// begins the same log, so only a comparison of the data shows a wrong snapshot
// (shim/cluster/data_check.h). A member that fails it must not escape it by a restart.
inline constexpr std::string_view kRestoreMark = "unconfirmed-restore";

// A quorum agreed on other data than this member's (shim/cluster/data_check.h). To compare a large
// store again takes long, and the member must not serve meanwhile.
inline constexpr std::string_view kDiffersMark = "differs-from-quorum";

// The last start had --force-new-cluster. If the next one has it too, the flag was probably left in
// a unit (shim/cluster/force_check.h).
inline constexpr std::string_view kForceMark = "forced";

// Durable on return.
absl::Status set_mark(base::FileSystem& files, const std::string& data_dir, std::string_view mark);
bool has_mark(base::FileSystem& files, const std::string& data_dir, std::string_view mark);
// Succeeds if there is no such mark. Not synced: one that comes back after a crash only costs time.
absl::Status remove_mark(base::FileSystem& files, const std::string& data_dir,
                         std::string_view mark);

}  // namespace keelson::native
