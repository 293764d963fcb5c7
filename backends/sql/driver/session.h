// One connection to a database. An engine implements the virtual methods; the rest of backends/sql
// uses the others, with templates for its Dialect. The errors are those of errors.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "api/base/clock.h"
#include "backends/sql/driver/dialect.h"
#include "backends/sql/driver/errors.h"

namespace keelson::sql {

struct Bytes {
  std::string_view view;
};
struct Text {
  std::string_view view;
};
// Views are read only during the call. Only insert_rows() takes NULL, as std::monostate.
using Param = std::variant<std::monostate, int64_t, Bytes, Text>;
using Params = absl::Span<const Param>;

// A row of a result. It and its views are valid during the callback.
class Row {
 public:
  virtual ~Row() = default;
  virtual int64_t integer(int column) const = 0;
  virtual std::string_view bytes(int column) const = 0;
  virtual std::string_view text(int column) const = 0;
  virtual bool null(int column) const = 0;
};
// Must not use the session.
using RowFn = absl::FunctionRef<void(const Row&)>;
inline void ignore_row(const Row& /*row*/) {}
// Fills the columns of the next row, or returns false after the last one.
using NextRowFn = absl::FunctionRef<bool(std::span<Param> row)>;

// The log's position after the batch `seq`. An empty log is at 0.
struct Position {
  int64_t seq = 0;
  uint64_t next_index = 1;                   // of the next entry
  std::string hash = std::string(32, '\0');  // of the history up to here
  friend bool operator==(const Position&, const Position&) = default;
};

// Never used twice.
struct BatchId {
  int64_t instance = 0;
  int64_t counter = 0;
  friend bool operator==(const BatchId&, const BatchId&) = default;
};

struct Append {
  BatchId id;
  int64_t entries = 0;
  std::string_view commands;
  bool notify = false;    // wakes the other instances
  int64_t known_seq = 0;  // a hint: the head is probably at or after this batch
  // Checked in the same transaction, if set: the keyring fence, and ServerIdentity::process.
  std::optional<std::string_view> fence = std::nullopt;
  int64_t process = 0;
};

struct ServerIdentity {
  // Survives a restart. Changes with a failover or a restore, as far as the engine can tell.
  std::string id;
  // The value of {process}. Differs between servers, and may change with a restart.
  int64_t process = 0;
  // Shared by servers that all accept writes and order them together, as in Galera; else "".
  std::string group = "";
  // Marks the server's files. A clean restart keeps it; a crash or a new replica changes it.
  std::string data_directory = "";  // "": unknown
  bool replayed = false;            // since its start, it has applied transactions from a WAL
};

enum class Isolation : uint8_t {
  kReadCommitted,
  kSnapshot,  // reads one state, and writes nothing
};

struct DatabaseSize {
  int64_t total = 0, in_use = 0;  // bytes
};

// What other instances have signalled.
struct Notifications {
  bool appended = false;
  bool joined = false;
};

// One thread at a time. A new virtual method must also be added to forwarding.h.
class Session {
 public:
  // `dialect` must outlive it.
  explicit Session(const Dialect& dialect) : dialect_(dialect) {}
  virtual ~Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  const Dialect& dialect() const { return dialect_; }

  // These run one statement, in the open transaction or in its own.
  absl::Status execute(std::string_view statement, Params params, RowFn row);
  absl::Status execute(std::string_view statement, Params params = {});
  // Returns how many rows matched, changed or not.
  absl::StatusOr<int64_t> update(std::string_view statement, Params params = {});
  // The first column of the last row; 0 for NULL or no row.
  absl::StatusOr<int64_t> query_integer(std::string_view statement, Params params = {});
  // For a query with the condition {writable}. Behind a pooler, any statement may reach a server
  // that has become a replica, so no row means kConnectionLost.
  absl::Status query_primary(std::string_view statement, Params params, RowFn row);
  // kConnectionLost unless the server has that ServerIdentity::process.
  absl::Status check_process(int64_t process);
  // Commits if `body` succeeds, and otherwise rolls back.
  absl::Status transaction(absl::FunctionRef<absl::Status()> body);

  // --- Every engine ---

  // Runs an expanded statement. Returns the number of rows that an UPDATE or DELETE matched.
  virtual absl::StatusOr<int64_t> run(std::string_view sql, Params params, RowFn row) = 0;
  // REQUIRES: no open transaction.
  virtual absl::Status begin(Isolation isolation) = 0;
  virtual absl::Status commit() = 0;
  // Does nothing outside a transaction.
  virtual void rollback() = 0;
  // From begin() until commit() or rollback(), also if the connection is lost meanwhile.
  virtual bool in_transaction() const = 0;

  // Advances log_head under its row lock and inserts the batch, in the open transaction or in one
  // that holds no lock while this process could pause. Returns the position after the batch.
  // kConflict: the log has or had a batch with that ID.
  virtual absl::StatusOr<Position> append(const Append& batch) = 0;
  // `table` has no prefix. The rows should total about 1 MiB, plus one row of any size.
  // REQUIRES: an open transaction.
  virtual absl::Status insert_rows(std::string_view table,
                                   std::span<const std::string_view> columns, NextRowFn next) = 0;
  // Takes the lock for checkpoints, the keyring and the schema, until the transaction ends. False
  // if another session has it and `wait` is false. REQUIRES: an open transaction.
  virtual absl::StatusOr<bool> lock(bool wait) = 0;

  // `table` has no prefix.
  virtual absl::StatusOr<bool> has_table(std::string_view table) = 0;
  // Whether the database has a table of exactly this name, in any schema.
  virtual absl::StatusOr<bool> has_foreign_table(std::string_view table) {
    return has_table(table);
  }
  // Those of them that this user can read, as a statement names them.
  virtual absl::StatusOr<std::vector<std::string>> readable_tables(std::string_view table);
  virtual absl::StatusOr<DatabaseSize> size() = 0;
  // REQUIRES: the tables exist, and no transaction is open.
  virtual absl::StatusOr<ServerIdentity> identify() = 0;

  // --- Database servers ---

  // Replaces the connection if it has reached its maximum lifetime. If it returns true,
  // notifications may be lost, and the server may be another. REQUIRES: no open transaction.
  virtual bool renew_if_expired() { return false; }
  // Waits for running appends. Later ones wait for the open transaction, and see what it wrote.
  virtual absl::Status block_appends() { return absl::OkStatus(); }
  // Makes all commits durable that this session has seen. InnoDB shows a commit before it has
  // synced it. REQUIRES: no open transaction.
  virtual absl::Status sync_visible_commits() { return absl::OkStatus(); }
  // The first of `tables` that has no primary key, or "". There is one while a dump that adds keys
  // after the rows is being restored.
  virtual absl::StatusOr<std::string> find_table_without_key(
      std::span<const std::string_view> /*tables*/) {
    return "";
  }
  // kRejected if no new store may be created on this kind of server (untested_engine.h).
  virtual absl::Status check_engine() { return absl::OkStatus(); }
  // Signals `joined` to the instances that listen.
  virtual absl::Status announce(int64_t /*instance*/) { return absl::OkStatus(); }
  // Ignores those of `instance`. REQUIRES: ConnectOptions::listen.
  virtual absl::StatusOr<Notifications> wait_for_notifications(base::Duration /*timeout*/,
                                                               int64_t /*instance*/) {
    return error(kRejected, "the database has no notifications");
  }
  // Called after each truncation of the log.
  virtual absl::Status clean_up() { return absl::OkStatus(); }

  // --- Database files. A call does a small amount of work, and returns whether more remains. ---

  // Shrinks the file by its free pages: all, or those that the next writes will not need.
  virtual absl::StatusOr<bool> release_space(bool /*all*/) { return false; }
  // Removes the remains of deleted rows. Sets `warning` if only the operator can finish that.
  virtual absl::StatusOr<bool> scrub(std::string& /*warning*/) { return false; }
  // Empties the database's WAL, which has old versions of pages. Does not wait for its readers.
  virtual absl::StatusOr<bool> truncate_wal() { return false; }
  // From now on this session overwrites the pages that it frees.
  virtual absl::Status erase_securely() { return absl::OkStatus(); }

 private:
  absl::StatusOr<int64_t> expand_and_run(std::string_view statement, Params params, RowFn row);

  const Dialect& dialect_;
  std::map<std::string, std::string, std::less<>> expanded_;  // statements with parameters
};

}  // namespace keelson::sql
