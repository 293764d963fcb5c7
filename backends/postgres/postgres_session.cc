#include "backends/postgres/postgres_session.h"

#include <array>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/postgres/binary.h"
#include "backends/postgres/settings.h"
#include "backends/sql/crypt/keyring_fence.h"

namespace keelson::postgres {

using sql::Param;

namespace {

// A notification names the instance that appended, or behind this one that joined.
constexpr char kJoined = '+';

// Preparing a statement takes a round trip. After a failover, writes would wait for each of them.
constexpr int kRunsBeforePreparing = 10;

// One statement, so one round trip, and no lock is held while this process could pause. $5 is where
// the index on the head's seq is entered: older versions of the row, which a long transaction of
// somebody else keeps, are not looked at. $6 is the keyring fence, checked unless $7 is 0. $8
// is the server's process, or 0.
std::string append_statement(const sql::Dialect& dialect, std::string_view channel) {
  constexpr std::string_view kAppend =
      "WITH head AS (UPDATE {s}log_head SET seq = seq + 1, next_index = next_index + $3, "
      "hash = sha256(hash || int8send($1) || int8send($2) || int8send(next_index) || $4) "
      "WHERE seq >= $5 AND NOT EXISTS "
      "(SELECT 1 FROM {s}applied_batches WHERE instance = $1 AND counter >= $2) "
      "AND (CAST($7 AS BIGINT) = 0 OR CAST($6 AS BYTEA) = "
      "coalesce((SELECT value FROM {s}etcd_rows WHERE bucket = 'keyring'), '')) "
      "AND CAST($8 AS BIGINT) IN (0, {process}) RETURNING seq, next_index, hash) "
      "INSERT INTO {s}log (seq, instance, counter, first_index, entries, hash, commands) "
      "SELECT seq, CAST($1 AS BIGINT), CAST($2 AS BIGINT), next_index - CAST($3 AS BIGINT), "
      "CAST($3 AS BIGINT), hash, CAST($4 AS BYTEA) FROM head "
      "RETURNING seq, first_index + entries, hash";
  std::string out = dialect.expand(kAppend);
  if (channel.empty()) return out;
  return out.append(", pg_notify('").append(channel) +
         "', CAST(CAST($1 AS BIGINT) AS TEXT)) IS NULL";
}

// The parts of a server's identity that some providers forbid to read.
constexpr unsigned kSystemPart = 1, kTimelinePart = 2, kDataDirectoryPart = 4, kAllParts = 7;

// Its columns are the process, the ID, the mark of the data directory, and
// ServerIdentity::replayed.
std::string identity_statement(unsigned parts) {
  std::string text = "SELECT {process}, 'table ' || CAST(tableoid AS TEXT)";
  if ((parts & kSystemPart) != 0)
    text += " || ', system ' || (SELECT system_identifier FROM pg_control_system())";
  if ((parts & kTimelinePart) != 0)
    text += " || ', timeline ' || left(pg_walfile_name(pg_current_wal_lsn()), 8)";
  // Statistics are not replicated, and a crash or a base backup resets them. From PostgreSQL 15
  // they survive a clean shutdown even if the server then starts as a standby.
  constexpr char kDataDirectory[] =
      ", coalesce((SELECT CAST(extract(epoch from stats_reset) AS TEXT) FROM pg_stat_archiver), "
      "''), pg_last_xact_replay_timestamp() IS NOT NULL";
  text += (parts & kDataDirectoryPart) != 0 ? kDataDirectory : ", '', FALSE";
  return text + " FROM {s}log_head WHERE {writable} LIMIT 1";
}

}  // namespace

PostgresSession::PostgresSession(const sql::Dialect& dialect, Where where,
                                 std::unique_ptr<Connection> connection)
    : Session(dialect),
      where_(std::move(where)),
      channel_("keelson_" + base::hex16(base::fnv1a64(where_.schema))),
      lock_key_(static_cast<int64_t>(base::fnv1a64("keelson " + where_.schema))),
      append_(append_statement(dialect, "")),
      append_and_notify_(append_statement(dialect, channel_)),
      connection_(std::move(connection)) {}

absl::StatusOr<std::unique_ptr<sql::Session>> PostgresSession::open(
    const sql::Dialect& dialect, Where where, Primary& primary,
    const std::shared_ptr<sql::Sockets>& sockets) {
  std::unique_ptr<Connection> connection;
  ServerFacts facts;
  KEELSON_RETURN_IF_ERROR(primary.connect(sockets, connection, facts));
  std::unique_ptr<PostgresSession> session(
      new PostgresSession(dialect, std::move(where), std::move(connection)));
  KEELSON_RETURN_IF_ERROR(session->prepare_session(facts, primary, sockets));
  return session;
}

absl::StatusOr<sql::Contact> PostgresSession::contact(
    const sql::Dialect& dialect, Where where, Primary& primary, const std::string& address,
    const std::shared_ptr<sql::Sockets>& sockets) {
  KEELSON_CHECK(where.stateless, "a few reads need no settings");
  std::unique_ptr<Connection> connection;
  ServerFacts facts;
  Standbys standbys;
  KEELSON_RETURN_IF_ERROR(primary.contact(address, sockets, connection, facts, standbys));
  sql::Contact out{{.key = std::to_string(facts.started_at)}, nullptr};
  if (facts.recovering) {
    out.server.role = sql::Role::kReplica;
    out.server.detail = kInRecovery;
  } else if (facts.read_only) {
    out.server.role = sql::Role::kReadOnlyPrimary;
    out.server.unknown_sibling = facts.unknown_sibling;
  }
  for (std::unique_ptr<Connection>& each : standbys)
    out.standbys.emplace_back(new PostgresSession(dialect, where, std::move(each)));
  out.session.reset(new PostgresSession(dialect, std::move(where), std::move(connection)));
  return out;
}

absl::Status PostgresSession::prepare_session(const ServerFacts& facts, Primary& primary,
                                              const std::shared_ptr<sql::Sockets>& sockets) {
  if (where_.must_be_own && facts.pooled && shares_server(primary, sockets)) {
    return {sql::kRejected,
            "the database is behind a transaction pooler, which does not support LISTEN/NOTIFY: "
            "connect directly or through a session pooler, or set --backend-listen=false"};
  }
  where_.stateless = where_.stateless || facts.pooled;
  absl::Status error;
  if (where_.stateless) {
    unsuitable_ = !facts.suitable;
  } else {
    error = connection_->command(session_settings(where_.idle_limit));
  }
  if (error.ok() && where_.listen) error = connection_->command("LISTEN " + channel_);
  return error;
}

// A session that is between transactions has no server process of its own behind such a pooler:
// the next one gets it that asks. Others may come in between, so it is asked more than once.
bool PostgresSession::shares_server(Primary& primary,
                                    const std::shared_ptr<sql::Sockets>& sockets) {
  auto server_process = [](Connection& connection) {
    int64_t out = 0;
    (void)connection.query("SELECT pg_backend_pid()", {},
                           [&](const sql::Row& row) { out = row.integer(0); });
    return out;
  };
  std::unique_ptr<Connection> other;
  ServerFacts facts;
  if (!primary.connect(sockets, other, facts).ok()) return false;
  for (int attempt = 0; attempt < 5; ++attempt) {
    const int64_t own = server_process(*connection_);
    if (own != 0 && server_process(*other) == own) return true;
  }
  return false;
}

absl::Status PostgresSession::query(std::string_view sql, sql::Params params, sql::RowFn row) {
  // Statements without parameters are few, or come once only.
  if (where_.stateless || params.empty()) {
    return connection_->query(std::string(sql), params, row);
  }
  auto known = statements_.find(sql);
  if (known == statements_.end()) known = statements_.emplace(sql, Statement()).first;
  auto& [text, statement] = *known;
  if (statement.unprepared_runs < kRunsBeforePreparing) {
    ++statement.unprepared_runs;
    return connection_->query(text, params, row);
  }
  if (statement.name.empty()) {
    const std::string name = absl::StrCat("s", prepared_count_++);
    KEELSON_RETURN_IF_ERROR(connection_->prepare(name, text));
    statement.name = name;
  }
  return connection_->query_prepared(statement.name, params, row);
}

absl::StatusOr<int64_t> PostgresSession::run(std::string_view sql, sql::Params params,
                                             sql::RowFn row) {
  int64_t rows = 0;
  KEELSON_RETURN_IF_ERROR(detect_standby(with_own_settings([&] {
    absl::Status status = query(sql, params, row);
    rows = connection_->affected_rows();
    return status;
  })));
  return rows;
}

// A statement that would be a transaction of its own, in one that has other settings than the role.
absl::Status PostgresSession::with_own_settings(absl::FunctionRef<absl::Status()> statement) {
  return !unsuitable_ || open_ ? statement() : transaction(statement);
}

// Behind a pooler the server may have become a standby, which takes no writes either, while another
// one does. In a transaction nothing more can be asked; the next statement will tell.
absl::Status PostgresSession::detect_standby(absl::Status error) {
  if (error.code() != sql::kNoWrites || connection_->in_transaction()) return error;
  bool recovering = false;
  absl::Status asked =
      connection_->query("SELECT pg_is_in_recovery()", {},
                         [&](const sql::Row& row) { recovering = row.integer(0) != 0; });
  if (!asked.ok()) return asked;
  if (recovering)
    return sql::error(sql::kConnectionLost,
                      "the database server is in recovery: " + base::error_text(error));
  return error;
}

absl::Status PostgresSession::begin(sql::Isolation isolation) {
  KEELSON_CHECK(!open_, "one transaction at a time");
  std::string text = "BEGIN ISOLATION LEVEL READ COMMITTED";
  if (isolation == sql::Isolation::kSnapshot) {
    text = "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; " + load_settings(where_.load_limit);
  } else if (where_.stateless) {
    text += "; " + transaction_settings(where_.idle_limit);
  }
  open_ = true;
  return connection_->command(text);
}

absl::Status PostgresSession::commit() {
  open_ = false;
  // Of one that failed it would say that it was rolled back, which is no error to the server.
  if (connection_->has_failed()) {
    (void)connection_->command("ROLLBACK");
    return {sql::kRejected, "the transaction was rolled back because a statement failed"};
  }
  return connection_->command("COMMIT");
}

void PostgresSession::rollback() {
  if (std::exchange(open_, false)) (void)connection_->command("ROLLBACK");
}

absl::StatusOr<sql::Position> PostgresSession::append(const sql::Append& batch) {
  std::optional<sql::Position> appended;
  KEELSON_RETURN_IF_ERROR(detect_standby(with_own_settings([&] {
    KEELSON_RETURN_IF_ERROR(try_append(batch.known_seq, batch, appended));
    // The head may have gone back.
    return appended ? absl::OkStatus() : try_append(0, batch, appended);
  })));
  if (appended) return *std::move(appended);
  if (batch.process != 0) KEELSON_RETURN_IF_ERROR(check_process(batch.process));
  if (batch.fence) KEELSON_RETURN_IF_ERROR(sql::check_fence(*this, *batch.fence));
  return sql::error(sql::kConflict, "the batch was already applied");
}

// The head's row lock would not do: an append that waits for it has already taken its snapshot, and
// would pass the old fence. A table lock is acquired before the snapshot. Readers are not blocked.
absl::Status PostgresSession::block_appends() {
  KEELSON_CHECK(open_, "the lock belongs to a transaction");
  return execute("LOCK TABLE {s}log_head IN SHARE MODE");
}

absl::Status PostgresSession::try_append(int64_t known_seq, const sql::Append& batch,
                                         std::optional<sql::Position>& out) {
  const std::array<Param, 8> params = {batch.id.instance,
                                       batch.id.counter,
                                       batch.entries,
                                       sql::Bytes{batch.commands},
                                       known_seq,
                                       sql::Bytes{batch.fence.value_or("")},
                                       int64_t{batch.fence.has_value()},
                                       batch.process};
  return query(batch.notify ? append_and_notify_ : append_, params, [&](const sql::Row& row) {
    out = {row.integer(0), static_cast<uint64_t>(row.integer(1)), std::string(row.bytes(2))};
  });
}

// As arrays, one per column: no text, no escapes, one statement.
absl::Status PostgresSession::insert_rows(std::string_view table,
                                          std::span<const std::string_view> columns,
                                          sql::NextRowFn next) {
  KEELSON_CHECK(open_, "bulk rows belong to a transaction");
  std::vector<ArrayParam> arrays(columns.size());
  std::vector<Param> row(columns.size());
  while (next(row)) {
    for (size_t i = 0; i < row.size(); ++i) arrays[i].add(row[i]);
  }
  std::string names, places;
  std::vector<std::string> values;
  std::vector<Param> params;
  for (size_t i = 0; i < columns.size(); ++i) {
    names.append(i == 0 ? "" : ", ").append(columns[i]);
    places.append(i == 0 ? "$" : ", $").append(std::to_string(i + 1));
    places.append("::").append(arrays[i].type());
    values.push_back(arrays[i].finish());
  }
  const std::string text = "INSERT INTO " + dialect().prefix + std::string(table) + " (" + names +
                           ") SELECT * FROM unnest(" + places + ")";
  for (const std::string& value : values) params.emplace_back(sql::Bytes{value});
  return query(text, params, sql::ignore_row);
}

absl::StatusOr<bool> PostgresSession::has_rows(std::string_view statement, sql::Params params) {
  bool found = false;
  KEELSON_RETURN_IF_ERROR(execute(statement, params, [&](const sql::Row&) { found = true; }));
  return found;
}

absl::StatusOr<bool> PostgresSession::lock(bool wait) {
  KEELSON_CHECK(open_, "the lock belongs to a transaction");
  return has_rows(
      wait ? "SELECT pg_advisory_xact_lock($1)" : "SELECT 1 WHERE pg_try_advisory_xact_lock($1)",
      {lock_key_});
}

absl::StatusOr<bool> PostgresSession::has_table(std::string_view table) {
  return has_rows("SELECT 1 FROM pg_tables WHERE schemaname = $1 AND tablename = $2",
                  {sql::Text{where_.schema}, sql::Text{table}});
}

absl::StatusOr<bool> PostgresSession::has_foreign_table(std::string_view table) {
  return has_rows("SELECT 1 FROM pg_tables WHERE tablename = $1", {sql::Text{table}});
}

absl::StatusOr<std::vector<std::string>> PostgresSession::readable_tables(std::string_view table) {
  std::vector<std::string> names;
  KEELSON_RETURN_IF_ERROR(
      execute("SELECT quote_ident(n.nspname) || '.' || quote_ident(c.relname) FROM pg_class c "
              "JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind = 'r' AND "
              "CAST(c.relname AS TEXT) = CAST($1 AS TEXT) AND "
              "has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')",
              {sql::Text{table}}, [&](const sql::Row& row) { names.emplace_back(row.text(0)); }));
  return names;
}

absl::StatusOr<std::string> PostgresSession::find_table_without_key(
    std::span<const std::string_view> tables) {
  std::set<std::string, std::less<>> indexed;
  KEELSON_RETURN_IF_ERROR(execute(
      "SELECT CAST(tablename AS TEXT) FROM pg_tables WHERE schemaname = $1 AND hasindexes",
      {sql::Text{where_.schema}}, [&](const sql::Row& row) { indexed.emplace(row.text(0)); }));
  for (const std::string_view table : tables) {
    if (!indexed.contains(table)) return std::string(table);
  }
  return "";
}

absl::Status PostgresSession::check_engine() {
  const std::optional<sql::UntestedEngine>& engine = connection_->untested_engine();
  return engine ? engine->refusal() : absl::OkStatus();
}

// A promotion and a point-in-time recovery start a timeline. A dump gets new tables.
absl::StatusOr<sql::ServerIdentity> PostgresSession::identify() {
  sql::ServerIdentity server;
  const auto read = [&](unsigned parts) {
    return query_primary(identity_statement(parts), {}, [&](const sql::Row& row) {
      server.process = row.integer(0);
      server.id = row.text(1);
      server.data_directory = row.text(2);
      server.replayed = row.integer(3) != 0;
    });
  };
  absl::Status status = read(kAllParts);
  if (status.code() == sql::kRejected) {
    unsigned permitted = 0;
    for (const unsigned part : {kSystemPart, kTimelinePart, kDataDirectoryPart}) {
      status = read(part);
      if (status.code() != sql::kRejected) KEELSON_RETURN_IF_ERROR(status);
      if (status.ok()) permitted |= part;
    }
    status = read(permitted);
  }
  KEELSON_RETURN_IF_ERROR(status);
  return server;
}

absl::Status PostgresSession::announce(int64_t instance) {
  const std::string payload = kJoined + std::to_string(instance);
  return execute("SELECT pg_notify($1, $2)", {sql::Text{channel_}, sql::Text{payload}});
}

absl::StatusOr<sql::Notifications> PostgresSession::wait_for_notifications(base::Duration timeout,
                                                                           int64_t instance) {
  std::vector<std::string> payloads;
  KEELSON_RETURN_IF_ERROR(connection_->wait_notified(timeout, payloads));
  sql::Notifications out;
  const std::string own = std::to_string(instance);
  for (std::string_view from : payloads) {
    const bool joined = from.starts_with(kJoined);
    if (joined) from.remove_prefix(1);
    if (from != own) (joined ? out.joined : out.appended) = true;
  }
  return out;
}

absl::StatusOr<sql::DatabaseSize> PostgresSession::size() {
  KEELSON_ASSIGN_OR_RETURN(
      const int64_t total,
      query_integer(
          "SELECT CAST(coalesce(sum(pg_total_relation_size(c.oid)), 0) AS BIGINT) FROM pg_class c "
          "JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = $1 AND c.relkind = 'r'",
          {sql::Text{where_.schema}}));
  return sql::DatabaseSize{total, total};
}

absl::Status PostgresSession::clean_up() {
  return run(where_.key_head, {}, sql::ignore_row).status();
}

}  // namespace keelson::postgres
