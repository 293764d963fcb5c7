// Recognises etcd 3.5 and older, whose members and directories Keelson does not support: they
// publish themselves through the v2 store, and do not keep the `members` bucket up to date.
//
// Nothing is changed on disk. Thread-compatible.
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "api/base/file.h"
#include "api/base/ids.h"
#include "api/base/version.h"
#include "backends/native/database/checkpoint_file.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// False for 3.0, which every new cluster has until all its members have reported their versions.
bool is_old_etcd(const std::optional<base::Version>& version);

// FailedPrecondition with the routes that work. `what`: "the cluster runs", for example.
absl::Status old_etcd_error(const std::string& what);

// Fails for a directory that member `self` last used as such an etcd. One that Keelson has served
// since, or that was just restored from a snapshot, passes. REQUIRES: no entry is encrypted.
absl::Status refuse_old_directory(base::FileSystem& files, const std::string& wal_dir,
                                  const wal::Recovered& log, CheckpointFile& checkpoint,
                                  MemberId self);

}  // namespace keelson::native
