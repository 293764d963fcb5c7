// What etcd keeps of the members beside its database file, in the form of its old v2 store: it goes
// along with a snapshot to another member, and a server of 3.6 starts from the newest such file
// that its log has a record of. Servers of 3.7 read none.
#pragma once

#include <string>

#include "api/base/etcd_version.h"
#include "api/base/file.h"
#include "api/base/version.h"
#include "backends/checkpoint.h"
#include "backends/native/log_members.h"
#include "backends/native/read_roster.h"
#include "raft/core/message.h"

namespace keelson::native {

// The members as text, by etcd's rules for it.
std::string v2_members(const backends::Roster& roster, const std::string& cluster_version);

// "" of a cluster that has yet to agree on one. `rows` is a CheckpointSource or a CheckpointReader.
template <class Rows>
std::string cluster_version(Rows& rows) {
  std::string out;
  rows.rows(backends::Bucket::kCluster, [&](std::string_view key, std::string_view value) {
    if (key == "clusterVersion") out = value;
    return true;
  });
  return out;
}

template <class Rows>
core::Snapshot members_snapshot(Rows& rows) {
  backends::Roster roster;
  (void)read_roster(rows, roster);
  return {rows.index(), rows.term(), conf_state(roster), v2_members(roster, cluster_version(rows))};
}

// Writes FOLDER/TERM-INDEX.snap, durable on return.
base::IoError write_snap_file(base::FileSystem& files, const std::string& folder,
                              const core::Snapshot& snapshot);

// The same where a server of 3.6 may start on the rows: their cluster's version allows it.
template <class Rows>
base::IoError keep_for_older(base::FileSystem& files, const std::string& folder, Rows& rows) {
  if (base::storage_version(cluster_version(rows)) == base::kStorageVersion) return {};
  return write_snap_file(files, folder, members_snapshot(rows));
}

// Removes those of which the log, which begins at `oldest`, has no entries any more, and all but
// the newest five.
void remove_snap_files(base::FileSystem& files, const std::string& folder, Index oldest);

}  // namespace keelson::native
