// The operator's view of a server's backups. Times are milliseconds since the Unix epoch.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"

namespace keelson::model {

struct FullBackup {
  std::string path;  // below the backup URL
  Revision revision = 0;
  int64_t time_ms = 0;
  int64_t bytes = 0;
};

// An earlier timeline of this store, whose last writes the store lacks.
struct MissingWrites {
  std::string timeline;
  Revision revision = 0;  // its newest restore point
  int64_t time_ms = 0;
  std::string restore_command, dismiss_command;  // for a shell
};

// What this member last saw at the destination.
struct BackupStatus {
  bool enabled = false;            // false: no --backup-url, and all other fields are empty
  std::string url;                 // contains no credentials
  std::string timeline;            // "" until the destination has been reached
  bool active = false;             // this member writes the backups
  std::string writer;              // the name of the member that does
  std::vector<FullBackup> full;    // the verified ones of this timeline, oldest first
  Revision archived_revision = 0;  // the newest restore point
  int64_t archived_time_ms = 0;    // 0: none yet
  base::Duration archive_interval{0};
  // The age of the newest restore point, or of this process if there is none. Normally below two
  // archive intervals, also on an idle store.
  base::Duration archive_lag{0};
  base::Duration overdue{0};  // how long a scheduled full backup has been due
  std::string error;          // the failure that this member is retrying; "" if none
  std::vector<MissingWrites> missing_writes;
};

// Thread-safe; nothing blocks.
class Backups {
 public:
  virtual ~Backups() = default;
  virtual BackupStatus status() const = 0;
  // Takes a full backup that includes every write acknowledged before the call. `done` runs on a
  // background thread once it is verified, or before the call returns if the request is rejected.
  virtual void back_up_now(base::Done<absl::StatusOr<FullBackup>> done) = 0;
};

}  // namespace keelson::model
