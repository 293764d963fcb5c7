// A connection to kine's table. This class holds the queries that all databases share;
// kine_sqlite.cc, kine_postgres.cc and kine_mysql.cc implement the rest.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/places/endpoint.h"
#include "backends/sql/driver/session.h"
#include "cli/migrate/kine/kine_rows.h"
#include "cli/migrate/parts.h"

namespace keelson::migrate {

// The columns that insert() writes, and a row's values for them as views into the row.
inline constexpr std::array<std::string_view, 8> kKineColumns = {
    "id", "name", "created", "deleted", "create_revision", "prev_revision", "lease", "value"};
std::array<sql::Param, kKineColumns.size()> columns_of(const KineRow& row);
absl::Status insert_kine_rows(sql::Session& session, std::span<const KineRow> rows);

// Also the name of a PostgreSQL constraint, so at most 63 bytes.
inline constexpr std::string_view kKineUnfinished =
    "keelson migrate was not finished: wait, or run it again";

// Not thread-safe. Never reconnects: after kUnavailable the caller may retry with a new object.
// Errors do not name the endpoint. The destructor rolls back an open transaction.
class KineTable {
 public:
  virtual ~KineTable() = default;

  // Whether the table exists where kine would create it.
  virtual absl::StatusOr<bool> exists() = 0;
  // Whether there is a table to read.
  virtual absl::StatusOr<bool> readable() { return exists(); }
  // FailedPrecondition if kine is connected, or may be.
  virtual absl::Status check_unused() = 0;

  // Starts a read-only transaction in which all queries see the same snapshot.
  virtual absl::Status begin_snapshot() = 0;
  // Starts a transaction that excludes other writers, and creates the table if it is missing.
  virtual absl::Status begin_write() = 0;
  // REQUIRES: begin_write() succeeded, and `rows` is not empty.
  virtual absl::Status insert(std::span<const KineRow> rows) = 0;
  // Fills the column old_value, after the last insert().
  virtual absl::Status fill_old_values();
  // Commits the transaction of begin_write() and leaves the database ready for kine.
  virtual absl::Status commit() = 0;
  // Does nothing outside a transaction.
  virtual void rollback() = 0;

  // In a transaction of its own, creates the table if it is missing, and makes it reject rows with
  // the message kKineUnfinished. kine inserts a row when it starts, so it exits. Fails if the table
  // has rows.
  absl::Status mark_unfinished();
  // Undoes that in a transaction of its own, unless the table has been filled since.
  absl::Status abandon(bool drop_table);
  virtual absl::StatusOr<bool> is_unfinished() = 0;
  // REQUIRES: begin_write() succeeded.
  virtual absl::Status set_unfinished(bool unfinished) = 0;

  absl::Status check_empty();
  // 0 for an empty table.
  absl::StatusOr<int64_t> last_id();
  // 0 if kine has never compacted.
  absl::StatusOr<int64_t> compact_revision();
  // Visits the next rows with an ID above `after`, in order: at most 500, and about 4 MiB of
  // values. Visits none only at the end of the table.
  absl::Status read_batch(int64_t after, bool values, const KineVisitor& visit);
  // A KineWalk over all rows.
  absl::Status walk(bool values, const KineVisitor& visit);
  // Likewise, but ends at the first missing ID above the compact revision, because a running kine
  // may still commit that row.
  absl::Status walk_contiguous(bool values, const KineVisitor& visit);

 protected:
  virtual absl::Status commit_transaction() = 0;
  // Runs one statement, in the open transaction or on its own. `params` are $1, $2, ...
  virtual absl::Status query(const std::string& statement, std::span<const int64_t> params,
                             sql::RowFn visit) = 0;
  absl::Status execute(const std::string& statement);
  absl::StatusOr<int64_t> query_integer(const std::string& statement);
};

// How an SQLite file is opened.
enum class KineUse : uint8_t {
  kRead,    // exclusively; fails if another process has it open
  kCreate,  // likewise, and creates a missing file
  kShared,  // read-only, while kine may be running
};

// REQUIRES: the endpoint is_kine(). Errors name it.
absl::StatusOr<std::unique_ptr<KineTable>> open_kine(const Endpoint& endpoint, KineUse use,
                                                     const Parts& parts);
absl::StatusOr<std::unique_ptr<KineTable>> open_kine_sqlite(const std::string& path, KineUse use,
                                                            const Parts& parts);
absl::StatusOr<std::unique_ptr<KineTable>> open_kine_postgres(const std::string& url);
absl::StatusOr<std::unique_ptr<KineTable>> open_kine_mysql(base::MysqlDsn dsn, KineUse use);

}  // namespace keelson::migrate
