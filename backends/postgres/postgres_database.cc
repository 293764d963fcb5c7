#include "backends/postgres/postgres_database.h"

#include "backends/postgres/postgres_session.h"
#include "backends/postgres/primary.h"
#include "backends/sql/text.h"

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

std::string quoted_name(std::string_view name) {
  return "\"" + sql::replaced(name, {{"\"", "\"\""}}) + "\"";
}

std::string quoted_text(std::string_view text) {
  return "'" + sql::replaced(text, {{"'", "''"}}) + "'";
}

}  // namespace

PostgresDatabase::PostgresDatabase(PostgresOptions options)
    : options_(std::move(options)),
      primary_(std::make_unique<Primary>(options_.url)),
      prefix_(quoted_name(options_.schema) + ".") {}

PostgresDatabase::~PostgresDatabase() = default;

sql::SqlError PostgresDatabase::connect(bool listen, std::unique_ptr<sql::Session>& out) const {
  PostgresSession::Where where;
  where.schema = options_.schema;
  where.quoted_schema = quoted_name(options_.schema);
  where.key_head = expand(kKeyHead);
  where.idle_limit = options_.idle_limit;
  where.load_limit = options_.idle_limit == "0" ? "0" : kLoadLimit;
  where.stateless = !options_.listen;
  where.listen = listen && options_.listen;
  where.must_be_own = options_.listen && !own_sessions_.load();
  sql::SqlError error = PostgresSession::open(std::move(where), *primary_, lines_, out);
  if (error.ok()) own_sessions_ = true;
  return error;
}

std::string PostgresDatabase::expand(std::string_view text) const {
  const std::string_view schema(prefix_.data(), prefix_.size() - 1);
  return sql::replaced(text,
                       {{"{s}", prefix_},
                        {"{schema}", schema},
                        {"{schema_name}", quoted_text(schema)},
                        {"{head_name}", quoted_text(prefix_ + "log_head")},
                        {"{writable}", "NOT pg_is_in_recovery()"},
                        {"{bigint}", "BIGINT"},
                        {"{bytes}", "BYTEA"},
                        {"{text}", "TEXT"},
                        {"{now}", "CAST(extract(epoch from clock_timestamp()) * 1000 AS BIGINT)"}});
}

std::vector<std::string_view> PostgresDatabase::before_schema() const {
  // IF NOT EXISTS asks for the right to create schemas even where there is nothing to create.
  return {
      "DO $keelson$ BEGIN IF to_regnamespace({schema_name}) IS NULL THEN "
      "CREATE SCHEMA {schema}; END IF; END $keelson$"};
}

// Compressing what is written once and read rarely costs the server more than it saves; the head is
// one row that changes with every batch, and the log is a queue.
std::vector<std::string_view> PostgresDatabase::after_schema() const {
  return {"ALTER TABLE {s}kv ALTER COLUMN value SET STORAGE EXTERNAL",
          "ALTER TABLE {s}log ALTER COLUMN commands SET STORAGE EXTERNAL", kKeyHead,
          "ALTER TABLE {s}log_head SET (autovacuum_vacuum_scale_factor = 0, "
          "autovacuum_vacuum_threshold = 10000)",
          "ALTER TABLE {s}log SET (autovacuum_vacuum_scale_factor = 0, "
          "autovacuum_vacuum_threshold = 10000)"};
}

}  // namespace keelson::postgres
