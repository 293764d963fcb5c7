// What a data directory tells about a native member that is not running, without loading its state.
// Changes nothing, and takes no lock. One thread.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "api/base/file.h"
#include "backends/contract/log_end.h"
#include "backends/native/database/checkpoint_file.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

class StoppedMember {
 public:
  StoppedMember(base::FileSystem& files, const std::string& database, std::string wal_dir);

  // Whether a restore or a migration has made the directory, and no member has run on it since. The
  // database file then holds the whole state. False if the member cannot be read.
  bool is_unserved_seed();

  // False if there is no member, or if it has never had a key, as after the first start of a
  // package. True if the member cannot be read.
  bool may_have_writes();

  // Empty if there is no member, or it cannot be read.
  backends::LogEnd log_end();

 private:
  bool has_keys();
  // Null if the log or the database file cannot be read. The log can be long, so it is read only
  // when the file does not answer a question, and only once.
  const wal::Recovered* log();

  base::FileSystem& files_;
  const std::string wal_dir_;
  bool has_database_file_ = false;
  std::unique_ptr<CheckpointFile> rows_;  // null if the file cannot be read
  std::optional<absl::Status> log_status_;
  wal::Recovered log_;
};

}  // namespace keelson::native
