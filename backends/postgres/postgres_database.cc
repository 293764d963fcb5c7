#include "backends/postgres/postgres_database.h"

#include "absl/strings/str_replace.h"
#include "backends/postgres/postgres_session.h"
#include "backends/postgres/primary.h"

namespace keelson::postgres {

namespace {

// Of a server that loads: what it has read takes its time to become a state.
constexpr char kLoadLimit[] = "30s";

// The row of the log's head changes with every batch, and while anybody in the database has a
// transaction open none of its versions can be removed. By a key that grows the newest one is found
// at once; the key `one` of older tables led through all of them. Where the table cannot be had at
// once, as during a dump, it is left for the next time.
constexpr std::string_view kKeyHead =
    "DO $keelson$ BEGIN IF EXISTS (SELECT 1 FROM pg_constraint k JOIN pg_class c ON c.oid = "
    "k.conrelid JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = k.conkey[1] "
    "WHERE c.oid = to_regclass({head_name}) AND k.contype = 'p' AND a.attname = 'one' "
    "AND pg_has_role(c.relowner, 'USAGE')) THEN SET LOCAL lock_timeout = '50ms'; "
    "ALTER TABLE {s}log_head DROP CONSTRAINT log_head_pkey, ADD PRIMARY KEY (seq), "
    "SET (fillfactor = 50); END IF; EXCEPTION WHEN lock_not_available THEN NULL; END $keelson$";

std::string quoted_text(std::string_view text) {
  return "'" + absl::StrReplaceAll(std::string(text), {{"'", "''"}}) + "'";
}

std::string with_schema(std::string_view statement, const std::string& name) {
  const std::string schema = quoted_name(name);
  return absl::StrReplaceAll(std::string(statement),
                             {{"{s}", schema + "."},
                              {"{schema}", schema},
                              {"{schema_name}", quoted_text(schema)},
                              {"{head_name}", quoted_text(schema + ".log_head")}});
}

sql::Dialect make_dialect(const std::string& schema) {
  sql::Dialect dialect;
  dialect.prefix = quoted_name(schema) + ".";
  dialect.bytes = dialect.row_key = "BYTEA";
  dialect.now = "CAST(extract(epoch from clock_timestamp()) * 1000 AS BIGINT)";
  dialect.writable = "NOT pg_is_in_recovery()";
  dialect.read_only = "(current_setting('default_transaction_read_only') = 'on')";
  // The OID changes if a dump replaces the tables.
  dialect.process = with_schema(
      "(CAST(date_part('epoch', pg_postmaster_start_time()) * 1000000 AS BIGINT) + "
      "CAST(CAST(CAST({head_name} AS regclass) AS oid) AS BIGINT))",
      schema);
  dialect.max_row_key = 2600;  // an entry of a B-tree has at most 2,704 bytes
  // IF NOT EXISTS asks for the right to create schemas even where there is nothing to create.
  dialect.before_schema = {
      with_schema("DO $keelson$ BEGIN IF to_regnamespace({schema_name}) IS NULL THEN "
                  "CREATE SCHEMA {schema}; END IF; END $keelson$",
                  schema)};
  // Compressing what is written once and read rarely costs the server more than it saves; the head
  // is one row that changes with every batch, and the log is a queue.
  for (const std::string_view statement : std::initializer_list<std::string_view>{
           "ALTER TABLE {s}kv ALTER COLUMN value SET STORAGE EXTERNAL",
           "ALTER TABLE {s}log ALTER COLUMN commands SET STORAGE EXTERNAL", kKeyHead,
           "ALTER TABLE {s}log_head SET (autovacuum_vacuum_scale_factor = 0, "
           "autovacuum_vacuum_threshold = 10000)",
           "ALTER TABLE {s}log SET (autovacuum_vacuum_scale_factor = 0, "
           "autovacuum_vacuum_threshold = 10000)"}) {
    dialect.after_schema.push_back(with_schema(statement, schema));
  }
  return dialect;
}

}  // namespace

std::string quoted_name(std::string_view name) {
  return "\"" + absl::StrReplaceAll(std::string(name), {{"\"", "\"\""}}) + "\"";
}

PostgresDatabase::PostgresDatabase(PostgresOptions options)
    : options_(std::move(options)),
      primary_(std::make_unique<Primary>(options_.url)),
      dialect_(make_dialect(options_.schema)) {}

PostgresDatabase::~PostgresDatabase() = default;

absl::StatusOr<std::unique_ptr<sql::Session>> PostgresDatabase::connect(
    const sql::ConnectOptions& options) const {
  PostgresSession::Where where;
  where.schema = options_.schema;
  where.key_head = with_schema(kKeyHead, options_.schema);
  where.idle_limit = options_.idle_limit;
  where.load_limit = options_.idle_limit == "0" ? "0" : kLoadLimit;
  where.stateless = !options_.listen;
  where.listen = options.listen && options_.listen;
  where.must_be_own = options_.listen && !own_sessions_.load();
  auto session = PostgresSession::open(dialect_, std::move(where), *primary_, sockets_);
  if (session.ok()) own_sessions_ = true;
  return session;
}

std::vector<std::string> PostgresDatabase::servers() const {
  return primary_->names();
}

absl::StatusOr<sql::Contact> PostgresDatabase::contact(const std::string& address) const {
  PostgresSession::Where where;
  where.schema = options_.schema;
  where.stateless = true;
  return PostgresSession::contact(dialect_, std::move(where), *primary_, address, sockets_);
}

void PostgresDatabase::use_server(const std::string& address) {
  primary_->use(address);
}

}  // namespace keelson::postgres
