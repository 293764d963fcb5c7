// A snapshot of etcd or Keelson as the past. It has the revisions since its last compaction, and no
// times.
#pragma once

#include <memory>
#include <string>

#include "cli/undo/past/past.h"

namespace keelson::undo {

// Reads and checks the whole file. Fails like migrate::open_snapshot().
absl::StatusOr<std::unique_ptr<Past>> open_snapshot_past(const std::string& path,
                                                         bool skip_hash_check,
                                                         const crypt::KeyManagerOptions& encryption,
                                                         const migrate::Parts& parts);

}  // namespace keelson::undo
