// A connection to the database that an endpoint names.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backends/sql/driver/database.h"
#include "backends/transfer/migrate/endpoint.h"
#include "backends/transfer/migrate/parts.h"

namespace keelson::migrate {

struct SqlPlace {
  std::unique_ptr<sql::Database> database;
  std::unique_ptr<sql::Session> session;
};

// Does not connect yet. Its sessions keep no state, so they work behind any pooler.
std::unique_ptr<sql::Database> make_postgres_database(const std::string& url,
                                                      const std::string& schema);

// Of Keelson's own tables. An SQLite file must exist, and is locked for as long as the database
// lives. On MySQL, a `destination` must be supported, and its database is created, as kine does.
absl::StatusOr<SqlPlace> open_sql(const Endpoint& at, const std::string& schema, const Parts& parts,
                                  bool destination = false);

}  // namespace keelson::migrate
