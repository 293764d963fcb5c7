// The membership in the format of etcd's v2 store. It is sent with every Raft snapshot and saved in
// .snap files: etcd 3.6 starts from the newest one that has a snapshot record in the WAL. etcd 3.7
// does not read them. Thread-compatible.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "api/base/file.h"
#include "backends/contract/checkpoint.h"
#include "raft/core/message.h"

namespace keelson::native {

// "" until the cluster has agreed on a version. Takes a CheckpointSource or a CheckpointReader.
template <class Checkpoint>
std::string cluster_version(Checkpoint& checkpoint) {
  return backends::find_row(checkpoint, backends::Bucket::kCluster, "clusterVersion").value_or("");
}

// The Raft snapshot that describes `state`.
core::Snapshot members_snapshot(const backends::CheckpointSource& state);

// Writes DIRECTORY/TERM-INDEX.snap if the cluster version allows etcd 3.6 to start on this
// checkpoint. Durable on return.
absl::Status maybe_write_snap_file(base::FileSystem& files, const std::string& directory,
                                   const backends::CheckpointSource& state);
absl::Status maybe_write_snap_file(base::FileSystem& files, const std::string& directory,
                                   backends::CheckpointReader& checkpoint);

// Removes the .snap files older than the WAL's first index `oldest`, and all but the newest
// `max_files` (0: no limit). Continues after an error and returns the first one.
absl::Status remove_snap_files(base::FileSystem& files, const std::string& directory, Index oldest,
                               size_t max_files = 5);

}  // namespace keelson::native
