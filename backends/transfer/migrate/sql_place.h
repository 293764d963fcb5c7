// A connection to the database that an endpoint names.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backends/sql/session.h"
#include "backends/transfer/migrate/endpoint.h"
#include "backends/transfer/migrate/parts.h"

namespace keelson::migrate {

struct SqlPlace {
  std::unique_ptr<sql::Database> database;
  std::unique_ptr<sql::Session> session;

  std::string sql(std::string_view statement) const { return database->expand(statement); }
};

// Does not connect yet. Its sessions keep no state, so they work behind any pooler.
std::unique_ptr<sql::Database> make_postgres_database(const std::string& url,
                                                      const std::string& schema);

// Of Keelson's own tables. An SQLite file must exist, and is locked for as long as the database
// lives.
absl::StatusOr<SqlPlace> open_sql(const Endpoint& at, const std::string& schema,
                                  const Parts& parts);

}  // namespace keelson::migrate
