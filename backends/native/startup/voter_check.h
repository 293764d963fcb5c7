// Cross-checks the `members` bucket of a database file against Raft's ConfState.
//
// The two can differ: etcd before 3.5.20 does not store a learner's promotion in the bucket. A
// member that believed the bucket would count too few voters, and could commit without a quorum.
//
// Nothing is changed on disk. Thread-compatible.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "backends/native/database/checkpoint_file.h"
#include "raft/core/types.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// The ConfState as of `checkpoint`, from the snapshot records and configuration changes in the
// write-ahead log in `wal_dir`, of which `log` is the part since the checkpoint. Members about
// which the log says nothing are left out. Fails if the log or the checkpoint cannot be read.
absl::StatusOr<core::ConfState> recover_conf_state(base::FileSystem& files,
                                                   const std::string& wal_dir,
                                                   const wal::Recovered& log,
                                                   CheckpointFile& checkpoint);

// Makes `checkpoint` show every voter of `conf_state` as one. FailedPrecondition: the bucket lacks
// a voter, or counts a learner as one. A member that only the bucket has stays, as in etcd 3.7: it
// enlarges the quorum until the operator removes it.
absl::Status reconcile_voters(const core::ConfState& conf_state, CheckpointFile& checkpoint,
                              base::Logger& logger);

}  // namespace keelson::native
