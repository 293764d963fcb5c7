// A connection to the database that an endpoint names.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "backends/places/endpoint.h"
#include "backends/places/locate.h"
#include "cli/migrate/parts.h"

namespace keelson::migrate {

using places::SqlPlace;

// Of Keelson's own tables. An SQLite file must exist, and is locked for as long as the database
// lives. On MySQL, a `destination` must be supported, and its database is created, as kine does.
absl::StatusOr<SqlPlace> open_sql(const Endpoint& at, const std::string& schema, const Parts& parts,
                                  bool destination = false);

}  // namespace keelson::migrate
