#include "backends/postgres/postgres_session.h"

#include <array>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "backends/postgres/binary.h"
#include "backends/postgres/settings.h"
#include "backends/sql/keyring_fence.h"
#include "backends/sql/statements.h"
#include "backends/sql/text.h"

namespace keelson::postgres {

using sql::Failure;
using sql::Param;
using sql::SqlError;

namespace {

// A notification names the instance that appended, or behind this one that joined.
constexpr char kJoined = '+';

// One statement, so one round trip, and no lock is held while this process could pause. $5 is where
// the index on the head's seq is entered: older versions of the row, which a long transaction of
// somebody else keeps, are not looked at. $6 is the keyring fence, checked unless $7 is 0.
std::string append_statement(std::string_view schema, std::string_view channel) {
  constexpr std::string_view kAppend =
      "WITH head AS (UPDATE {s}log_head SET seq = seq + 1, next_index = next_index + $3, "
      "hash = sha256(hash || int8send($1) || int8send($2) || int8send(next_index) || $4) "
      "WHERE seq >= $5 AND NOT EXISTS "
      "(SELECT 1 FROM {s}applied_batches WHERE instance = $1 AND counter >= $2) "
      "AND (CAST($7 AS BIGINT) = 0 OR CAST($6 AS BYTEA) = "
      "coalesce((SELECT value FROM {s}etcd_rows WHERE bucket = 'keyring'), '')) "
      "RETURNING seq, next_index, hash) "
      "INSERT INTO {s}log (seq, instance, counter, first_index, entries, hash, commands) "
      "SELECT seq, CAST($1 AS BIGINT), CAST($2 AS BIGINT), next_index - CAST($3 AS BIGINT), "
      "CAST($3 AS BIGINT), hash, CAST($4 AS BYTEA) FROM head "
      "RETURNING seq, first_index + entries, hash";
  std::string out = sql::replaced(kAppend, {{"{s}", schema}});
  if (channel.empty()) return out;
  return out.append(", pg_notify('").append(channel) +
         "', CAST(CAST($1 AS BIGINT) AS TEXT)) IS NULL";
}

void discard_rows(const sql::Row&) {}

}  // namespace

PostgresSession::PostgresSession(Where where, std::unique_ptr<Connection> connection)
    : where_(std::move(where)),
      channel_("keelson_" + base::hex16(base::fnv1a64(where_.schema))),
      lock_key_(static_cast<int64_t>(base::fnv1a64("keelson " + where_.schema))),
      append_(append_statement(where_.quoted_schema + ".", "")),
      append_and_notify_(append_statement(where_.quoted_schema + ".", channel_)),
      connection_(std::move(connection)) {}

SqlError PostgresSession::open(Where where, Primary& primary, const std::shared_ptr<Lines>& lines,
                               std::unique_ptr<sql::Session>& out) {
  std::unique_ptr<Connection> connection;
  ServerFacts facts;
  if (SqlError error = primary.connect(lines, connection, facts); !error.ok()) return error;
  std::unique_ptr<PostgresSession> session(
      new PostgresSession(std::move(where), std::move(connection)));
  SqlError error = session->prepare_session(facts, primary, lines);
  if (error.ok()) out = std::move(session);
  return error;
}

SqlError PostgresSession::prepare_session(const ServerFacts& facts, Primary& primary,
                                          const std::shared_ptr<Lines>& lines) {
  if (where_.must_be_own && facts.pooled && shares_server(primary, lines)) {
    return {Failure::kRefused,
            "the database is behind a transaction pooler, which does not support LISTEN/NOTIFY: "
            "connect directly or through a session pooler, or set --backend-listen=false"};
  }
  where_.stateless = where_.stateless || facts.pooled;
  SqlError error;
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
bool PostgresSession::shares_server(Primary& primary, const std::shared_ptr<Lines>& lines) {
  auto server_process = [](Connection& connection) {
    int64_t out = 0;
    (void)connection.query("SELECT pg_backend_pid()", {},
                           [&](const sql::Row& row) { out = row.integer(0); });
    return out;
  };
  std::unique_ptr<Connection> other;
  ServerFacts facts;
  if (!primary.connect(lines, other, facts).ok()) return false;
  for (int attempt = 0; attempt < 5; ++attempt) {
    const int64_t own = server_process(*connection_);
    if (own != 0 && server_process(*other) == own) return true;
  }
  return false;
}

SqlError PostgresSession::run(std::string_view sql, std::span<const Param> params, sql::RowFn row) {
  // Statements without parameters are few, or come once only.
  if (where_.stateless || params.empty()) {
    return connection_->query(std::string(sql), params, row);
  }
  auto at = names_.find(sql);
  if (at == names_.end()) {
    const std::string name = "s" + std::to_string(names_.size()), text(sql);
    if (SqlError error = connection_->prepare(name, text); !error.ok()) return error;
    at = names_.emplace(text, name).first;
  }
  return connection_->query_prepared(at->second, params, row);
}

SqlError PostgresSession::execute(std::string_view sql, std::span<const Param> params,
                                  sql::RowFn row) {
  return judged(alone([&] { return run(sql, params, row); }));
}

// A statement that would be a transaction of its own, in one that has other settings than the role.
SqlError PostgresSession::alone(absl::FunctionRef<SqlError()> statement) {
  if (!unsuitable_ || open_) return statement();
  SqlError error = begin(sql::Isolation::kDefault);
  if (error.ok()) error = statement();
  if (error.ok()) error = commit();
  rollback();
  return error;
}

// Behind a pooler the server may have become a standby, which takes no writes either, while another
// one does. In a transaction nothing more can be asked; the next statement will tell.
SqlError PostgresSession::judged(SqlError error) {
  if (error.failure != Failure::kNoWrites || connection_->in_transaction()) return error;
  bool recovering = false;
  SqlError asked = connection_->query("SELECT pg_is_in_recovery()", {}, [&](const sql::Row& row) {
    recovering = row.integer(0) != 0;
  });
  if (!asked.ok()) return asked;
  if (recovering) return {Failure::kLost, "the database server is in recovery: " + error.text};
  return error;
}

SqlError PostgresSession::begin(sql::Isolation isolation) {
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

SqlError PostgresSession::commit() {
  open_ = false;
  // Of one that failed it would say that it was rolled back, which is no error to the server.
  if (connection_->has_failed()) {
    (void)connection_->command("ROLLBACK");
    return {Failure::kRefused, "the transaction was rolled back because a statement failed"};
  }
  return connection_->command("COMMIT");
}

void PostgresSession::rollback() {
  if (std::exchange(open_, false)) (void)connection_->command("ROLLBACK");
}

SqlError PostgresSession::append(const Append& batch, sql::Position& out) {
  bool appended = false;
  const SqlError error = alone([&] {
    const SqlError behind = append_behind(batch.reached, batch, appended, out);
    // A head that went back is none of those behind.
    return behind.ok() && !appended ? append_behind(0, batch, appended, out) : behind;
  });
  if (!error.ok() || appended) return judged(error);
  if (batch.fence) {
    const std::string statement =
        sql::replaced(sql::statements::kFence, {{"{s}", where_.quoted_schema + "."}});
    if (SqlError stale = sql::check_fence(*this, statement, *batch.fence); !stale.ok())
      return stale;
  }
  return {Failure::kConflict, "the batch was already applied"};
}

// The head's row lock would not do: an append that waits for it has already taken its snapshot, and
// would pass the old fence. A table lock is acquired before the snapshot. Readers are not blocked.
SqlError PostgresSession::block_appends() {
  KEELSON_CHECK(open_, "the lock belongs to a transaction");
  return execute("LOCK TABLE " + where_.quoted_schema + ".log_head IN SHARE MODE");
}

SqlError PostgresSession::append_behind(int64_t reached, const Append& batch, bool& appended,
                                        sql::Position& out) {
  const std::array<Param, 7> params = {batch.id.instance,
                                       batch.id.counter,
                                       batch.entries,
                                       sql::Bytes{batch.commands},
                                       reached,
                                       sql::Bytes{batch.fence.value_or("")},
                                       int64_t{batch.fence.has_value()}};
  return run(batch.notify ? append_and_notify_ : append_, params, [&](const sql::Row& row) {
    appended = true;
    out = {row.integer(0), static_cast<uint64_t>(row.integer(1)), std::string(row.bytes(2))};
  });
}

// As arrays, one per column: no text, no escapes, one statement.
SqlError PostgresSession::insert_rows(std::string_view table,
                                      std::span<const std::string_view> columns,
                                      absl::FunctionRef<bool(std::span<Param> row)> next) {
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
  const std::string text = "INSERT INTO " + where_.quoted_schema + "." + std::string(table) + " (" +
                           names + ") SELECT * FROM unnest(" + places + ")";
  for (const std::string& value : values) params.emplace_back(sql::Bytes{value});
  return run(text, params, discard_rows);
}

SqlError PostgresSession::lock(bool wait, bool& taken) {
  KEELSON_CHECK(open_, "the lock belongs to a transaction");
  const Param key = lock_key_;
  if (wait) {
    taken = true;
    return execute("SELECT pg_advisory_xact_lock($1)", {&key, 1}, [](const sql::Row&) {});
  }
  return execute("SELECT CAST(pg_try_advisory_xact_lock($1) AS INTEGER)", {&key, 1},
                 [&](const sql::Row& row) { taken = row.integer(0) != 0; });
}

SqlError PostgresSession::has_table(std::string_view table, bool& out) {
  out = false;
  const std::array<Param, 2> names = {sql::Text{where_.schema}, sql::Text{table}};
  return execute("SELECT 1 FROM pg_tables WHERE schemaname = $1 AND tablename = $2", names,
                 [&](const sql::Row&) { out = true; });
}

SqlError PostgresSession::has_table_anywhere(std::string_view table, bool& out) {
  out = false;
  const Param name = sql::Text{table};
  return execute("SELECT 1 FROM pg_tables WHERE tablename = $1", {&name, 1},
                 [&](const sql::Row&) { out = true; });
}

SqlError PostgresSession::has_keys(std::string_view table, bool& out) {
  out = false;
  const std::array<Param, 2> names = {sql::Text{where_.schema}, sql::Text{table}};
  return execute("SELECT 1 FROM pg_tables WHERE schemaname = $1 AND tablename = $2 AND hasindexes",
                 names, [&](const sql::Row&) { out = true; });
}

SqlError PostgresSession::announce(int64_t own) {
  const std::string payload = kJoined + std::to_string(own);
  const std::array<Param, 2> params = {sql::Text{channel_}, sql::Text{payload}};
  return execute("SELECT pg_notify($1, $2)", params, [](const sql::Row&) {});
}

SqlError PostgresSession::wait_notified(base::Duration at_most, int64_t own, Notified& out) {
  out = {};
  std::vector<std::string> payloads;
  SqlError error = connection_->wait_notified(at_most, payloads);
  const std::string mine = std::to_string(own);
  for (std::string_view from : payloads) {
    const bool joined = from.starts_with(kJoined);
    if (joined) from.remove_prefix(1);
    if (from != mine) (joined ? out.joined : out.appended) = true;
  }
  return error;
}

SqlError PostgresSession::size(int64_t& total, int64_t& in_use) {
  const Param name = sql::Text{where_.schema};
  SqlError error = execute(
      "SELECT CAST(coalesce(sum(pg_total_relation_size(c.oid)), 0) AS BIGINT) FROM pg_class c "
      "JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = $1 AND c.relkind = 'r'",
      {&name, 1}, [&](const sql::Row& row) { total = row.integer(0); });
  in_use = total;
  return error;
}

SqlError PostgresSession::tidy() {
  return execute(where_.key_head);
}

}  // namespace keelson::postgres
