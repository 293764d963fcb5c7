#include "backends/migrate/sql_place.h"

#include <utility>

#include "api/base/status.h"
#include "backends/postgres/postgres_database.h"
#include "backends/sqlite/sqlite_database.h"

namespace keelson::migrate {

absl::StatusOr<SqlPlace> open_sql(const Endpoint& at, const std::string& schema, bool create,
                                  const Parts& parts) {
  SqlPlace out;
  if (at.kind == Kind::kSqlite) {
    if (!create && !parts.files.exists(at.place)) {
      return absl::NotFoundError(at.place + " does not exist");
    }
    KEELSON_ASSIGN_OR_RETURN(out.database,
                             sqlite::SqliteDatabase::open({at.place}, parts.files, parts.digests));
  } else {
    postgres::PostgresOptions options;
    options.url = at.place;
    options.schema = schema;
    options.listen = false;
    // Transactions are idle while hashes are computed.
    options.idle_limit = "0";
    out.database = std::make_unique<postgres::PostgresDatabase>(std::move(options));
  }
  sql::SqlError error = out.database->connect(false, out.session);
  if (!error.ok()) return base::with_context("cannot connect to " + shown(at), error.status());
  return out;
}

}  // namespace keelson::migrate
