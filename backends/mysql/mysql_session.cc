#include "backends/mysql/mysql_session.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/mysql/galera_transaction.h"
#include "backends/mysql/literals.h"
#include "backends/mysql/server_settings.h"
#include "backends/sql/crypt/keyring_fence.h"

namespace keelson::mysql {

namespace {

// Only MariaDB runs /*M! */, and only MySQL runs /*!50720 */ and /*!80000 */. These override the
// URL's session variables.
constexpr char kSessionSettings[] =
    "SET NAMES binary; SET SESSION sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION', "
    "autocommit = 1, "
    "completion_type = 0, time_zone = '+00:00', sql_safe_updates = 0, sql_big_selects = 1, "
    "sql_select_limit = 18446744073709551615, innodb_lock_wait_timeout = 20, "
    "lock_wait_timeout = 20, wait_timeout = 28800 "
    "/*M! , max_statement_time = 0, idle_transaction_timeout = 0, "
    "idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0 */ "
    "/*M!100318 , in_predicate_conversion_threshold = 0 */ "
    "/*!80000 , max_execution_time = 0, information_schema_stats_expiry = 0 */; "
    "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";

// MySQL has no timeout for idle transactions, so that of idle connections is lowered meanwhile.
constexpr char kLimitWriter[] = "SET wait_timeout = 5; ";
constexpr char kLimitReader[] = "SET wait_timeout = 30; ";
constexpr char kEndLimit[] = "SET wait_timeout = 28800";

// The head is locked first, so the conditions see what a holder of the lock has written. $5 is the
// batch's ID as bytes, $6 the keyring fence or NULL, and $7 the server's process or 0. The head
// moves if the row is there. A join would be slower, and MariaDB resets ROW_COUNT() when it finds
// that the client has gone, but still commits.
constexpr std::string_view kAppend =
    "SELECT seq, next_index, hash, "
    "UNHEX(SHA2(CONCAT(hash, $5, UNHEX(LPAD(HEX(next_index), 16, '0')), @commands), 256)) "
    "INTO @seq, @first, @previous, @hash FROM {s}log_head WHERE one = 1 FOR UPDATE; "
    "INSERT INTO {s}log (seq, instance, counter, first_index, entries, hash, commands) "
    "SELECT @seq + 1, $1, $2, @first, $3, @hash, @commands "
    "FROM DUAL WHERE @seq IS NOT NULL AND {writable} AND $7 IN (0, {process}) AND NOT EXISTS "
    "(SELECT 1 FROM {s}applied_batches WHERE instance = $1 AND counter >= $2) AND coalesce($6 = "
    "coalesce((SELECT value FROM {s}etcd_rows WHERE bucket = 'keyring'), ''), TRUE); "
    "UPDATE {s}log_head SET seq = @seq + 1, next_index = @first + $3, hash = @hash "
    "WHERE one = 1 AND 1 = "
    "(SELECT count(*) FROM {s}log WHERE seq = @seq + 1 AND instance = $1 AND counter = $2); "
    "SELECT seq, next_index, hash FROM {s}log_head WHERE one = 1 AND seq = @seq + 1";

// After the commit of kAppend on Galera. The hash tells the batch from the empty one that fences it
// off, which has the same ID.
constexpr std::string_view kReadBack =
    "SELECT seq, first_index + entries, hash FROM {s}log "
    "WHERE seq = @seq + 1 AND instance = $1 AND counter = $2 AND hash = @hash";

// read_only does not stop a privileged user, and a global transaction_read_only does not stop an
// older session. So this precedes every write, in the same packet. Outside stored programs, a
// subquery with two rows is the portable way to fail (server_error.cc).
constexpr std::string_view kWriteGuard =
    "SET @writable = (SELECT 1 UNION ALL SELECT 0 FROM DUAL WHERE NOT {writable}); ";

// Every connection of Keelson holds the named lock that this prefix and its ID make, except on
// Galera, which has no named locks.
constexpr std::string_view kOwnConnectionLock = "keelson connection ";

constexpr char kFindRevisionIndex[] =
    "SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND "
    "table_name = '{s}kv' AND index_name = 'revisions'";

// The server copies a statement several times, which is cheaper while it fits in the CPU's cache.
constexpr size_t kInsertBytes = size_t{256} << 10;

bool may_write(std::string_view statement) {
  constexpr std::string_view kReads[] = {"SELECT ", "SHOW ", "SET ", "DO ", "START ", "ROLLBACK"};
  return std::ranges::none_of(kReads, [&](auto start) { return statement.starts_with(start); });
}

bool commits_implicitly(std::string_view statement) {
  constexpr std::string_view kDefinitions[] = {"CREATE ", "ALTER ", "DROP "};
  return std::ranges::any_of(kDefinitions,
                             [&](auto start) { return statement.starts_with(start); });
}

std::vector<sql::Dialect::Adjustment> adjustments(const sql::Dialect& dialect) {
  const std::string table =
      "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = ";
  return {
      // A dump names a view's definer, and only that user or an administrator can load it.
      {dialect.expand(table + "'{s}kv_live' AND table_type = 'VIEW'"),
       dialect.expand("DROP VIEW IF EXISTS {s}kv_live")},
      // InnoDB keeps the rows in the primary key, so listing their revisions would read them all.
      // Adding the index does that once, and stops a whole Galera cluster meanwhile.
      {dialect.expand(absl::StrCat(table, "'{s}kv' AND data_length < 1 << 29 AND NOT EXISTS (",
                                   kFindRevisionIndex, ")")),
       dialect.expand("CREATE INDEX revisions ON {s}kv (main, sub)")}};
}

}  // namespace

sql::Dialect make_dialect(const std::string& schema) {
  sql::Dialect dialect;
  dialect.prefix = schema + "_";
  dialect.bytes = dialect.text = "LONGBLOB";
  dialect.name = "VARBINARY(64)";
  dialect.row_key = "VARBINARY(2600)";  // a key of InnoDB has at most 3,072 bytes
  dialect.max_row_key = 2600;
  dialect.max_row_value = size_t{1} << 20;
  dialect.key = "`key`";
  dialect.table_options = " ENGINE = InnoDB ROW_FORMAT = DYNAMIC";
  dialect.now = "CAST(UNIX_TIMESTAMP(NOW(3)) * 1000 AS SIGNED)";
  // super_read_only implies read_only.
  dialect.writable =
      "(CAST(@@read_only AS CHAR) IN ('0', 'OFF') AND @@innodb_read_only = 0 "
      "/*M! AND @@global.tx_read_only = 0 */ /*!50720 AND @@global.transaction_read_only = 0 */)";
  dialect.read_only =
      "(0 /*M! OR @@session.tx_read_only */ /*!50720 OR @@session.transaction_read_only */)";
  dialect.process = "(CRC32(CONCAT_WS(' ', @@hostname, @@port, @@server_id, @@datadir)) + 1)";
  dialect.after = "(main > $1 OR (main = $1 AND sub > $2))";
  dialect.values = "";
  dialect.find_revision_index = dialect.expand(kFindRevisionIndex);
  dialect.transactional_ddl = false;
  dialect.live_view = false;
  // Named locks outlive a transaction, and Galera has none. Row 2 is for
  // sync_visible_commits().
  dialect.before_schema = {
      dialect.expand("CREATE TABLE IF NOT EXISTS {s}lock (one BIGINT PRIMARY KEY, "
                     "taken BIGINT NOT NULL){table_options}"),
      dialect.expand("INSERT IGNORE INTO {s}lock (one, taken) VALUES (1, 0), (2, 0)")};
  dialect.adjustments = adjustments(dialect);
  dialect.after_drop = {dialect.expand("DROP TABLE {s}lock")};
  return dialect;
}

MysqlSession::MysqlSession(const sql::Dialect& dialect, std::unique_ptr<Connection> connection,
                           bool limit_idle_time)
    : Session(dialect),
      connection_(std::move(connection)),
      limit_idle_time_(limit_idle_time),
      append_(dialect.expand(kAppend)),
      read_back_(dialect.expand(kReadBack)),
      write_guard_(dialect.expand(kWriteGuard)) {}

absl::StatusOr<std::unique_ptr<MysqlSession>> MysqlSession::open(
    const sql::Dialect& dialect, std::unique_ptr<Connection> connection, bool limit_idle_time) {
  std::unique_ptr<MysqlSession> session(
      new MysqlSession(dialect, std::move(connection), limit_idle_time));
  KEELSON_RETURN_IF_ERROR(session->configure());
  return session;
}

absl::Status MysqlSession::configure() {
  ServerSettings session;
  KEELSON_RETURN_IF_ERROR(
      execute(absl::StrCat(kSessionSettings,
                           "; SHOW VARIABLES WHERE variable_name IN ('wsrep_on', 'log_bin', "
                           "'group_replication_group_name', 'group_replication_consistency')"),
              {}, [&](const sql::Row& row) { session.values.emplace(row.text(0), row.text(1)); }));
  binary_log_ = session.text("log_bin") == "ON";
  galera_ = session.text("wsrep_on") == "ON";
  // Each statement then waits until this node has applied what the cluster has committed. A dirty
  // read would not wait, and would need no quorum.
  if (galera_) return execute("SET SESSION wsrep_sync_wait = 7, wsrep_dirty_reads = 0");
  // By MySQL 8.0's default, a new primary responds before it has applied the old one's commits.
  if (session.is_in_group() && session.text("group_replication_consistency") == "EVENTUAL") {
    KEELSON_RETURN_IF_ERROR(
        execute("SET SESSION group_replication_consistency = 'BEFORE_ON_PRIMARY_FAILOVER'"));
  }
  return execute("DO GET_LOCK(CONCAT($1, CONNECTION_ID()), 0)", {sql::Text{kOwnConnectionLock}});
}

absl::StatusOr<int64_t> MysqlSession::run(std::string_view sql, sql::Params params,
                                          sql::RowFn row) {
  if (commits_implicitly(sql)) has_savepoint_ = false;
  std::string text = may_write(sql) ? write_guard_ : "";
  append_statement(sql, params, text);
  absl::StatusOr<int64_t> rows = connection_->query(text, row);
  failed_ = open_ && (failed_ || !rows.ok());
  return rows;
}

absl::Status MysqlSession::begin(sql::Isolation isolation) {
  KEELSON_CHECK(!open_, "one transaction at a time");
  open_ = true;
  failed_ = false;
  has_savepoint_ = galera_ && isolation == sql::Isolation::kReadCommitted;
  if (isolation == sql::Isolation::kReadCommitted) {
    return execute(absl::StrCat(limit_idle_time_ ? kLimitWriter : "",
                                galera_ ? kGaleraBegin : "START TRANSACTION"));
  }
  return execute(absl::StrCat(limit_idle_time_ ? kLimitReader : "",
                              "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; "
                              "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"));
}

absl::Status MysqlSession::commit() {
  absl::Status status =
      failed_ ? sql::error(sql::kRejected, "the transaction was rolled back: a statement failed")
              : send_commit();
  if (status.ok()) open_ = false;
  rollback();
  return status;
}

absl::Status MysqlSession::send_commit() {
  if (galera_) {
    // The write guard goes with the check, so that COMMIT is alone in its packet.
    const std::string checks = absl::StrCat(write_guard_, has_savepoint_ ? kGaleraCheck : "");
    KEELSON_RETURN_IF_ERROR(connection_->query(checks).status());
    KEELSON_RETURN_IF_ERROR(connection_->query("COMMIT").status());
  } else {
    KEELSON_RETURN_IF_ERROR(execute("COMMIT"));
  }
  // The commit stands, whatever becomes of this statement or of the connection.
  if (!execute(restore_settings()).ok()) connection_->abandon();
  return absl::OkStatus();
}

void MysqlSession::rollback() {
  if (!std::exchange(open_, false)) return;
  absl::Status status = execute(ending("ROLLBACK"));
  // Galera may answer with the conflict, which skips the statements that restore the settings.
  if (status.code() == sql::kConflict) status = execute(ending("ROLLBACK"));
  // Later statements would become part of the transaction, and seem to commit.
  if (!status.ok()) connection_->abandon();
}

// Undoes what the beginning of a transaction has set.
std::string MysqlSession::restore_settings() const {
  return galera_ ? absl::StrCat(kGaleraEnd, "; ", kEndLimit) : kEndLimit;
}

// `verb` is COMMIT or ROLLBACK.
std::string MysqlSession::ending(const char* verb) const {
  return absl::StrCat(verb, "; ", restore_settings());
}

// The server decodes the batch before it takes the lock. @seq stays NULL if there is no head.
std::string MysqlSession::append_packet(bool own_transaction) const {
  if (!own_transaction) return absl::StrCat("SET @commands = $4, @seq = NULL; ", append_);
  constexpr char kPrepare[] = "SET wait_timeout = 5, @commands = $4, @seq = NULL; ";
  if (!galera_)
    return absl::StrCat(kPrepare, "START TRANSACTION; ", append_, "; ", ending("COMMIT"));
  return absl::StrCat(kPrepare, kGaleraBegin, "; ", append_, "; ", kGaleraCheck, "; ",
                      ending("COMMIT"), "; ", read_back_);
}

// One packet holds the whole transaction, so no lock is held while this process could pause. It
// needs no guard, because its INSERT has the condition {writable}.
absl::StatusOr<sql::Position> MysqlSession::append(const sql::Append& batch) {
  const std::string id = base::be64(static_cast<uint64_t>(batch.id.instance)) +
                         base::be64(static_cast<uint64_t>(batch.id.counter));
  const bool own_transaction = !std::exchange(open_, true);
  const sql::Param fence = batch.fence ? sql::Param(sql::Bytes{*batch.fence}) : sql::Param();
  std::optional<sql::Position> after;
  int rows = 0;
  const absl::Status status =
      run(append_packet(own_transaction),
          {batch.id.instance, batch.id.counter, batch.entries, sql::Bytes{batch.commands},
           sql::Bytes{id}, fence, batch.process},
          [&](const sql::Row& row) {
            ++rows;
            after = {row.integer(0), static_cast<uint64_t>(row.integer(1)),
                     std::string(row.bytes(2))};
          })
          .status();
  if (own_transaction && status.ok()) open_ = false;
  if (own_transaction) rollback();
  // An error of the commit does not prove that it had no effect.
  if (after && !status.ok() && status.code() != sql::kConflict)
    return sql::error(sql::kConnectionLost, base::error_text(status));
  KEELSON_RETURN_IF_ERROR(status);
  if (!after) return explain_refused_append(batch);
  const bool reads_back = own_transaction && galera_;
  if (reads_back && rows < 2)
    return sql::error(sql::kConflict, "a commit on another Galera node has rolled the batch back");
  return *std::move(after);
}

absl::Status MysqlSession::explain_refused_append(const sql::Append& batch) {
  int64_t process = 0;
  KEELSON_RETURN_IF_ERROR(query_primary("SELECT {process} FROM {s}log_head WHERE {writable}", {},
                                        [&](const sql::Row& row) { process = row.integer(0); }));
  if (batch.process != 0 && process != batch.process) return sql::other_server_error();
  if (batch.fence) KEELSON_RETURN_IF_ERROR(sql::check_fence(*this, *batch.fence));
  return sql::error(sql::kConflict, "the batch was already applied");
}

absl::Status MysqlSession::insert_rows(std::string_view table,
                                       std::span<const std::string_view> columns,
                                       sql::NextRowFn next) {
  KEELSON_CHECK(open_, "bulk rows belong to a transaction");
  std::string head = "INSERT INTO " + dialect().prefix + std::string(table) + " (";
  for (const std::string_view column : columns) head.append("`").append(column).append("`,");
  head.back() = ')';
  head += " VALUES ";
  std::vector<sql::Param> row(columns.size());
  for (bool more = next(row); more;) {
    std::string statement = head;
    for (; more && statement.size() < kInsertBytes; more = next(row)) {
      statement += statement.size() == head.size() ? "(" : ",(";
      for (const sql::Param& value : row) {
        append_literal(value, statement);
        statement += ',';
      }
      statement.back() = ')';
    }
    KEELSON_RETURN_IF_ERROR(run(statement, {}, sql::ignore_row).status());
  }
  return absl::OkStatus();
}

// Galera's locks are local to a node. It detects a conflict only between rows that were changed.
absl::StatusOr<bool> MysqlSession::lock(bool wait) {
  KEELSON_CHECK(open_, "the lock belongs to a transaction");
  if (!wait) {
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t free,
        query_integer("SELECT one FROM {s}lock WHERE one = 1 FOR UPDATE SKIP LOCKED"));
    if (free == 0) return false;
  }
  KEELSON_ASSIGN_OR_RETURN(const int64_t rows,
                           update("UPDATE {s}lock SET taken = taken + 1 WHERE one = 1"));
  if (rows == 0) return sql::not_writable_error();
  return true;
}

// The sync of a later commit covers them. With a binary log, a commit is visible only after that
// has been synced.
absl::Status MysqlSession::sync_visible_commits() {
  KEELSON_CHECK(!open_, "it needs a commit of its own");
  if (binary_log_) return absl::OkStatus();
  return execute("UPDATE {s}lock SET taken = taken + 1 WHERE one = 2");
}

absl::Status MysqlSession::block_appends() {
  KEELSON_CHECK(open_, "the lock belongs to a transaction");
  return execute("UPDATE {s}log_head SET seq = seq + 1; UPDATE {s}log_head SET seq = seq - 1");
}

absl::StatusOr<bool> MysqlSession::has_table(std::string_view table) {
  return has_foreign_table(dialect().prefix + std::string(table));
}

absl::StatusOr<bool> MysqlSession::has_foreign_table(std::string_view table) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t found,
                           query_integer("SELECT 1 FROM information_schema.tables "
                                         "WHERE table_schema = DATABASE() AND table_name = $1",
                                         {sql::Text{table}}));
  return found != 0;
}

absl::StatusOr<sql::DatabaseSize> MysqlSession::size() {
  KEELSON_ASSIGN_OR_RETURN(
      const int64_t bytes,
      query_integer("SELECT sum(data_length + index_length) FROM information_schema.tables WHERE "
                    "table_schema = DATABASE() AND table_name IN ('{s}kv', '{s}log', "
                    "'{s}etcd_rows')"));
  return sql::DatabaseSize{bytes, bytes};
}

// The server does not show what an idle connection did last. Those of other users are hidden
// without the privilege PROCESS.
absl::StatusOr<std::string> MysqlSession::find_foreign_client() {
  std::string client;
  KEELSON_RETURN_IF_ERROR(
      execute("SELECT id, CONCAT(user, '@', host) FROM information_schema.processlist "
              "WHERE db = DATABASE() AND IS_USED_LOCK(CONCAT($1, id)) IS NULL",
              {sql::Text{kOwnConnectionLock}}, [&](const sql::Row& row) {
                if (!connection_->is_of_this_process(row.integer(0))) client = row.text(1);
              }));
  return client;
}

// A replica has another server ID, and a dump creates the tables again. Galera's nodes may share
// their server ID.
absl::StatusOr<sql::ServerIdentity> MysqlSession::identify() {
  sql::ServerIdentity server;
  KEELSON_RETURN_IF_ERROR(query_primary(
      absl::StrCat("SELECT {process}, CONCAT_WS(' ', 'server', @@server_id, "
                   "/*!80000 @@server_uuid, */ ",
                   galera_ ? "'node', @@wsrep_node_name, @@port, " : "",
                   "'created', UNIX_TIMESTAMP(create_time)) FROM information_schema.tables "
                   "WHERE table_schema = DATABASE() AND table_name = '{s}identity' AND {writable}"),
      {}, [&](const sql::Row& row) {
        server.process = row.integer(0);
        server.id = row.text(1);
      }));
  if (galera_) {
    KEELSON_ASSIGN_OR_RETURN(server.group,
                             connection_->status_variable("wsrep_cluster_state_uuid"));
    server.id += " cluster " + server.group;
  }
  return server;
}

}  // namespace keelson::mysql
