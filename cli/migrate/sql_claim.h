// The claim of a restore or migration on Keelson's tables. It keeps servers and other commands out,
// and servers also after this process is killed.
//
// The tables have the version sql::kBeingFilled until the commit. A server gets them at once, and
// an open transaction holds the schema's lock. An SQLite file is locked and gets a marker beside it
// (backends/sqlite/unfinished.h); its tables wait until the source, which may be the same file, is
// closed.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/migrate/claim.h"
#include "cli/migrate/sql_place.h"

namespace keelson::migrate {

// One thread. Errors name the destination.
class SqlClaim {
 public:
  SqlClaim(Endpoint to, std::string schema, const Parts& parts);
  // Rolls back. Unless begin_write() has succeeded, also leaves the database as it was found.
  ~SqlClaim();

  // AlreadyExists if the tables contain data.
  absl::Status acquire();
  // Leaves place() in a transaction that excludes all other writers. The tables are empty, except
  // for the rows of kv that an interrupted command has left.
  absl::Status begin_write();
  // Repeats that in a later transaction, which holds the lock.
  absl::Status exclude_servers();
  // Removes the marker of an SQLite file. Until the commit, the one in the tables remains.
  absl::Status before_commit();

  const SqlPlace& place() const { return at_; }

 private:
  absl::Status acquire_file();
  absl::Status create_marker();
  absl::Status mark_tables();
  absl::Status detect_dead_client();
  std::string quoted_schema() const;
  absl::Status lock_tables();
  absl::StatusOr<bool> try_lock();
  absl::Status unmark_tables();
  absl::StatusOr<int64_t> read_version();
  absl::Status check_empty();
  absl::Status with_endpoint(const absl::Status& status) const;

  const Endpoint to_;
  const std::string schema_;
  const Parts parts_;
  SqlPlace at_;
  std::string marker_;  // of an SQLite file
  NewPaths created_;
  // What mark_tables() found: 0 for no tables, sql::kBeingFilled if there is nothing to undo.
  int64_t found_version_;
  bool new_schema_ = false;
};

}  // namespace keelson::migrate
