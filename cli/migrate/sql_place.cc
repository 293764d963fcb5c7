#include "cli/migrate/sql_place.h"

#include <utility>

#include "api/base/status.h"
#include "backends/mysql/mysql_database.h"
#include "backends/sql/choice/chooser.h"
#include "backends/sqlite/sqlite_database.h"
#include "backends/sqlite/unfinished.h"

namespace keelson::migrate {

absl::StatusOr<SqlPlace> open_sql(const Endpoint& at, const std::string& schema, const Parts& parts,
                                  bool destination) {
  SqlPlace out;
  if (at.kind == Kind::kSqlite) {
    KEELSON_RETURN_IF_ERROR(sqlite::refuse_unfinished(at.place, parts.files));
    if (!parts.files.exists(at.place)) {
      return absl::NotFoundError(at.place + " does not exist");
    }
    const sqlite::SqliteOptions options{.path = at.place, .identify = parts.identify_file};
    KEELSON_ASSIGN_OR_RETURN(out.database,
                             sqlite::SqliteDatabase::open(options, parts.files, parts.digests));
  } else if (at.kind == Kind::kMysql) {
    out.database =
        std::make_unique<mysql::MysqlDatabase>(mysql::MysqlOptions{.dsn = at.mysql,
                                                                   .schema = schema,
                                                                   .create_database = destination,
                                                                   .require_support = destination,
                                                                   .limit_idle_time = false});
  } else {
    out.database = places::make_postgres_database(at.place, at.schema.empty() ? schema : at.schema);
  }
  auto session = sql::connect_to_store(*out.database, {parts.digests, parts.clock, parts.threads},
                                       parts.logger);
  KEELSON_RETURN_IF_ERROR(base::with_context("cannot connect to " + shown(at), session.status()));
  out.session = *std::move(session);
  return out;
}

}  // namespace keelson::migrate
