// What a start finds in a database before it creates or changes anything, and the row in which
// `keelson migrate` and `keelson restore` say that they have made the store. The functions block.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/ids.h"
#include "backends/contract/log_end.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// What a command knows about the store that it copies.
struct CopySource {
  backends::LogEnd log = {};  // of a backup, only the cluster is known
  int64_t kine_id = 0;        // the last ID, if it is the table of a stopped kine; otherwise 0
};

struct FoundStore {
  ClusterId cluster;      // zero if there is no store
  bool unserved = false;  // a command has made it, and no server has written to it
  // When a command made it, in milliseconds on the database's clock. 0 if a server created it.
  int64_t copied_at = 0;
  backends::LogEnd copied_from = {};
  bool has_kine_table = false;
  // The last ID in the table of kine that the store was copied from. Both are 0 unless that table
  // is in this database.
  int64_t kine_id_at_copy = 0;
  int64_t kine_id_now = 0;

  bool kine_has_written() const { return kine_id_now > kine_id_at_copy; }
};

// Fails like prepare_schema() for tables that no server can use. REQUIRES: no open transaction.
absl::StatusOr<FoundStore> find_store(Session& session);

// As FoundStore::unserved, or the command has not finished. `prefix` qualifies the names of the
// tables. False if they cannot be read.
bool is_unserved_copy(Session& session, const std::string& prefix);

// REQUIRES: the transaction that fills the tables.
absl::Status record_copy(Session& session, const CopySource& source);

// From now on, kine's table counts as another cluster's. REQUIRES: no open transaction.
absl::Status disown_kine_table(Session& session);

}  // namespace keelson::sql
