#include "backends/sql/tables/schema.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::sql {

namespace {

struct Table {
  const char* name;
  const char* columns;
};

// The column `one` keeps a table to a single row.
constexpr Table kTables[] = {
    {"identity", "one {bigint} PRIMARY KEY CHECK (one = 1), cluster_id {bigint} NOT NULL"},
    {"log_head",
     "one {bigint} PRIMARY KEY CHECK (one = 1), seq {bigint} NOT NULL, "
     "next_index {bigint} NOT NULL, hash {bytes} NOT NULL"},
    {"log",
     "seq {bigint} PRIMARY KEY, instance {bigint} NOT NULL, counter {bigint} NOT NULL, "
     "first_index {bigint} NOT NULL, entries {bigint} NOT NULL, hash {bytes} NOT NULL, "
     "commands {bytes} NOT NULL, UNIQUE (instance, counter)"},
    {"checkpoint",
     "one {bigint} PRIMARY KEY CHECK (one = 1), applied_seq {bigint} NOT NULL, "
     "applied_index {bigint} NOT NULL, next_index {bigint} NOT NULL, hash {bytes} NOT NULL, "
     "revision {bigint} NOT NULL, finished_compact {bigint} NOT NULL"},
    {"applied_batches", "instance {bigint} PRIMARY KEY, counter {bigint} NOT NULL"},
    {"instances",
     "id {bigint} PRIMARY KEY, name {text} NOT NULL, peer_urls {text} NOT NULL, "
     "client_urls {text} NOT NULL, level {bigint} NOT NULL, key_ids {text}, "
     "seq {bigint} NOT NULL, heartbeat {bigint} NOT NULL, member {bigint} UNIQUE"},
    {"etcd_rows",
     "bucket {name} NOT NULL, {key} {row_key} NOT NULL, value {bytes} NOT NULL, "
     "PRIMARY KEY (bucket, {key})"},
    {"schema_version", "one {bigint} PRIMARY KEY CHECK (one = 1), version {bigint} NOT NULL"},
};
constexpr Table kSeeds = {"seeds",
                          "one {bigint} PRIMARY KEY CHECK (one = 1), book {text} NOT NULL"};
constexpr char kKvColumns[] =
    "main {bigint} NOT NULL, sub {bigint} NOT NULL, tombstone {bigint} NOT NULL, {key} {bytes}, "
    "create_revision {bigint} NOT NULL, version {bigint} NOT NULL, value {bytes} NOT NULL, "
    "lease {bigint} NOT NULL, ";
constexpr char kLiveView[] =
    "CREATE VIEW {s}kv_live AS SELECT {key}, value, create_revision, main AS mod_revision, "
    "version, lease FROM {s}kv k WHERE tombstone = 0 AND {key} IS NOT NULL AND NOT EXISTS "
    "(SELECT 1 FROM {s}kv n WHERE n.{key} = k.{key} AND (n.main, n.sub) > (k.main, k.sub))";

absl::Status create_table(Session& session, const Table& table) {
  // Where the schema is created at once, a table of that name belongs to another program.
  const char* condition = session.dialect().transactional_ddl ? "" : "IF NOT EXISTS ";
  return session.execute(absl::StrCat("CREATE TABLE ", condition, "{s}", table.name, " (",
                                      table.columns, "){table_options}"));
}

absl::Status create_tables(Session& session) {
  const Dialect& dialect = session.dialect();
  // Otherwise adding them later would commit the transaction that stores the first keyring.
  const bool encryption = !dialect.transactional_ddl;
  for (const std::string& statement : dialect.before_schema)
    KEELSON_RETURN_IF_ERROR(session.run(statement, {}, ignore_row).status());
  const std::string kv =
      absl::StrCat(kKvColumns, encryption ? "seed {bigint}, " : "", "PRIMARY KEY (main, sub)");
  KEELSON_RETURN_IF_ERROR(create_table(session, {"kv", kv.c_str()}));
  if (dialect.live_view) KEELSON_RETURN_IF_ERROR(session.execute(kLiveView));
  if (encryption) KEELSON_RETURN_IF_ERROR(create_table(session, kSeeds));
  for (const Table& table : kTables) KEELSON_RETURN_IF_ERROR(create_table(session, table));
  for (const std::string& statement : dialect.after_schema)
    KEELSON_RETURN_IF_ERROR(session.run(statement, {}, ignore_row).status());
  return absl::OkStatus();
}

absl::Status insert_first_rows(Session& session, base::Random& random, int64_t version) {
  const Position empty;
  // Positive, so that every database and language holds it alike.
  const auto cluster = static_cast<int64_t>(random.next() >> 1 | 1);
  KEELSON_RETURN_IF_ERROR(
      session.execute("INSERT INTO {s}log_head (one, seq, next_index, hash) VALUES (1, 0, 1, $1)",
                      {Bytes{empty.hash}}));
  KEELSON_RETURN_IF_ERROR(session.execute(
      "INSERT INTO {s}checkpoint (one, applied_seq, applied_index, next_index, hash, revision, "
      "finished_compact) VALUES (1, 0, 0, 1, $1, 0, -1)",
      {Bytes{empty.hash}}));
  KEELSON_RETURN_IF_ERROR(
      session.execute("INSERT INTO {s}identity (one, cluster_id) VALUES (1, $1)", {cluster}));
  return session.execute("INSERT INTO {s}schema_version (one, version) VALUES (1, $1)", {version});
}

// Only engines with transactional DDL ever had version 1.
absl::Status upgrade_version_1(Session& session) {
  KEELSON_RETURN_IF_ERROR(session.execute("ALTER TABLE {s}instances ADD COLUMN member {bigint}"));
  KEELSON_RETURN_IF_ERROR(
      session.execute("CREATE UNIQUE INDEX instances_member ON {s}instances (member)"));
  return set_schema_version(session, kSchemaVersion);
}

// Returns the version that it found.
absl::StatusOr<int64_t> create_or_upgrade(Session& session, base::Random& random,
                                          int64_t first_version) {
  KEELSON_ASSIGN_OR_RETURN(int64_t version, read_schema_version(session));
  if (version == kBeingFilled) return version;  // a restore that still runs holds the lock
  // A store that already runs on such an engine goes on, and can be migrated.
  if (version == 0) KEELSON_RETURN_IF_ERROR(session.check_engine());
  const bool transactional = session.dialect().transactional_ddl;
  if (version == 0 && !transactional) {
    KEELSON_RETURN_IF_ERROR(refuse_partial_dump(session));
    KEELSON_RETURN_IF_ERROR(create_tables(session));
  }
  KEELSON_RETURN_IF_ERROR(session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(session.lock(true).status());
    KEELSON_ASSIGN_OR_RETURN(version, read_schema_version(session));
    if (version == 1) return upgrade_version_1(session);
    if (version != 0) return absl::OkStatus();
    if (transactional) {
      KEELSON_RETURN_IF_ERROR(refuse_partial_dump(session));
      KEELSON_RETURN_IF_ERROR(create_tables(session));
    }
    return insert_first_rows(session, random, first_version);
  }));
  return version;
}

// The user may lack a privilege, and another instance may make the same change at the same moment.
absl::Status adjust_tables(Session& session) {
  for (const auto& [needed, statement] : session.dialect().adjustments) {
    KEELSON_ASSIGN_OR_RETURN(const int64_t found, session.query_integer(needed));
    const absl::Status status = found == 0 ? absl::OkStatus() : session.execute(statement);
    if (status.code() == kConnectionLost) return status;
  }
  return absl::OkStatus();
}

absl::Status explain(const absl::Status& status) {
  std::string text = "cannot create or upgrade the database schema: " + base::error_text(status);
  if (text.find("permission denied") != std::string::npos)
    text += "; the role must own the schema or have the CREATE privilege on the database";
  if (status.code() == kNoWrites) text += "; the database is read-only or full";
  return error(status.code(), text);
}

}  // namespace

absl::Status prepare_schema(Session& session, base::Random& random, int64_t first_version) {
  const absl::StatusOr<int64_t> version = create_or_upgrade(session, random, first_version);
  if (!version.ok()) return explain(version.status());
  KEELSON_RETURN_IF_ERROR(check_schema_version(*version));
  return adjust_tables(session);
}

absl::Status check_schema_version(int64_t version) {
  if (version == kBeingFilled) {
    return absl::FailedPreconditionError(
        "a migration into this database was not finished: wait for `keelson migrate` or "
        "`keelson restore`, or run it again");
  }
  if (version <= kEncryptedVersion) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the database has schema version ", version,
                                                    ", but this release supports up to version ",
                                                    kEncryptedVersion, "; upgrade Keelson"));
}

absl::StatusOr<int64_t> read_schema_version(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const bool exists, session.has_table("schema_version"));
  if (!exists) return int64_t{0};
  return session.query_integer("SELECT version FROM {s}schema_version");
}

absl::Status set_schema_version(Session& session, int64_t version) {
  return session.execute("UPDATE {s}schema_version SET version = $1", {version});
}

absl::StatusOr<ClusterId> read_cluster_id(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t id,
                           session.query_integer("SELECT cluster_id FROM {s}identity"));
  return ClusterId(static_cast<uint64_t>(id));
}

absl::Status add_encryption_schema(Session& session) {
  KEELSON_CHECK(session.in_transaction(), "the schema is locked");
  KEELSON_ASSIGN_OR_RETURN(const bool exists, session.has_table(kSeeds.name));
  if (exists) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(session.execute("ALTER TABLE {s}kv ADD COLUMN seed {bigint}"));
  return create_table(session, kSeeds);
}

absl::Status drop_tables(Session& session) {
  KEELSON_CHECK(session.in_transaction(), "the schema is locked");
  // Until the first rows are gone, a crash leaves tables that prepare_schema() can complete.
  for (const char* table : {"schema_version", "checkpoint", "identity", "log_head"})
    KEELSON_RETURN_IF_ERROR(session.execute(absl::StrCat("DELETE FROM {s}", table)));
  KEELSON_RETURN_IF_ERROR(session.execute("DROP VIEW IF EXISTS {s}kv_live"));
  KEELSON_RETURN_IF_ERROR(session.execute("DROP TABLE {s}kv"));
  KEELSON_RETURN_IF_ERROR(session.execute("DROP TABLE IF EXISTS {s}seeds"));
  for (const Table& table : kTables)
    KEELSON_RETURN_IF_ERROR(session.execute(absl::StrCat("DROP TABLE {s}", table.name)));
  for (const std::string& statement : session.dialect().after_drop)
    KEELSON_RETURN_IF_ERROR(session.run(statement, {}, ignore_row).status());
  return absl::OkStatus();
}

// The first rows are inserted together, so one without the version comes from a dump.
absl::Status refuse_partial_dump(Session& session) {
  for (const char* table : {"checkpoint", "identity", "log_head"}) {
    KEELSON_ASSIGN_OR_RETURN(const bool exists, session.has_table(table));
    if (!exists) continue;
    KEELSON_ASSIGN_OR_RETURN(
        const int64_t rows, session.query_integer(absl::StrCat("SELECT count(*) FROM {s}", table)));
    KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_schema_version(session));
    if (rows == 0 || version != 0) continue;
    return error(kRejected,
                 "the database is incomplete: table schema_version is missing or empty; if a dump "
                 "is being restored, wait for it to finish");
  }
  return absl::OkStatus();
}

}  // namespace keelson::sql
