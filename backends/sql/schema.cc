#include "backends/sql/schema.h"

#include "api/base/status.h"
#include "backends/sql/text.h"

namespace keelson::sql {

namespace {

class Preparation {
 public:
  Preparation(const Database& database, Session& session, base::Random& random,
              int64_t first_version)
      : database_(database), session_(session), random_(random), first_version_(first_version) {}

  absl::Status run() {
    bool exists = false;
    int64_t version = 0;
    // A restore that is still running holds the lock.
    SqlError error = read_version(exists, version);
    if (error.ok() && version != kBeingFilled) error = lock_and_read(exists, version);
    KEELSON_RETURN_IF_ERROR(explain(error));
    if (version == kBeingFilled) {
      return absl::FailedPreconditionError(
          "a migration into this database was not finished: wait for `keelson migrate` or "
          "`keelson restore`, or run it again");
    }
    if (version > kEncryptedVersion) {
      return absl::FailedPreconditionError("the database has schema version " +
                                           std::to_string(version) +
                                           ", but this release supports up to version " +
                                           std::to_string(kEncryptedVersion) + "; upgrade Keelson");
    }
    return explain(upgrade(exists, version));
  }

 private:
  static absl::Status explain(SqlError error) {
    if (error.text.find("permission denied") != std::string::npos) {
      error.text += "; the role must own the schema or have the CREATE privilege on the database";
    }
    if (error.failure == Failure::kNoWrites) error.text += "; the database is read-only or full";
    return base::with_context("cannot create or upgrade the database schema", error.status());
  }

  SqlError lock_and_read(bool& exists, int64_t& version) {
    bool taken = false;
    SqlError error = session_.begin();
    if (error.ok()) error = session_.lock(true, taken);
    return error.ok() ? read_version(exists, version) : error;
  }

  SqlError read_version(bool& exists, int64_t& version) {
    version = 0;
    SqlError error = session_.has_table("schema_version", exists);
    if (!error.ok() || !exists) return error;
    return session_.execute(database_.expand(statements::kSchemaVersionOf), {},
                            [&](const Row& row) { version = row.integer(0); });
  }

  SqlError upgrade(bool exists, int64_t version) {
    SqlError error;
    if (!exists) error = run_all(database_.before_schema());
    for (const Migration& migration : migrations()) {
      if (error.ok() && migration.version > version) error = run_all(migration.statements);
    }
    if (error.ok()) error = exists ? set_version(version) : fill();
    return error.ok() ? session_.commit() : error;
  }

  template <class Statements>
  SqlError run_all(const Statements& all) {
    for (std::string_view sql : all) {
      if (SqlError error = session_.execute(database_.expand(sql)); !error.ok()) return error;
    }
    return {};
  }
  SqlError put(std::string_view sql, Param value) {
    return session_.execute(database_.expand(sql), {&value, 1});
  }
  SqlError set_version(int64_t before) {
    if (before >= kSchemaVersion) return {};
    return put(statements::kSetVersion, int64_t{kSchemaVersion});
  }
  SqlError fill() {
    const Position empty;
    // Positive, so that both databases and every language hold it alike.
    const auto cluster = static_cast<int64_t>(random_.next() >> 1 | 1);
    SqlError error = run_all(database_.after_schema());
    if (error.ok()) error = put(statements::kFirstHead, Bytes{empty.hash});
    if (error.ok()) error = put(statements::kFirstCheckpoint, Bytes{empty.hash});
    if (error.ok()) error = put(statements::kFirstIdentity, cluster);
    if (error.ok()) error = put(statements::kFirstVersion, first_version_);
    return error;
  }

  const Database& database_;
  Session& session_;
  base::Random& random_;
  const int64_t first_version_;
};

}  // namespace

absl::Status prepare_schema(const Database& database, Session& session, base::Random& random,
                            int64_t first_version) {
  absl::Status status = Preparation(database, session, random, first_version).run();
  session.rollback();
  return status;
}

SqlError drop_tables(const Database& database, Session& session) {
  for (const std::string_view create : {"CREATE VIEW ", "CREATE TABLE "}) {
    for (const Migration& migration : migrations()) {
      for (const std::string_view sql : migration.statements) {
        if (!sql.starts_with(create)) continue;
        const std::string_view head = sql.substr(0, sql.find(' ', create.size()));
        SqlError error = session.execute(database.expand(replaced(head, {{"CREATE", "DROP"}})));
        if (!error.ok()) return error;
      }
    }
  }
  return {};
}

absl::Status refuse_kine(Session& session) {
  bool ours = false, kine = false;
  SqlError error = session.has_table("schema_version", ours);
  if (error.ok() && !ours) error = session.has_table_anywhere("kine", kine);
  if (!error.ok()) return base::with_context("cannot list the database's tables", error.status());
  if (!kine) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the database contains kine's table and no Keelson tables: import it with `keelson migrate` "
      "(see its --help), or use another database or file to start empty");
}

}  // namespace keelson::sql
