// Explains a start on PostgreSQL that misses the store that `keelson migrate` has made. Blocks.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "backends/sql/driver/session.h"

namespace keelson::places {

// FailedPrecondition if the database has kine's table, so that no server starts empty on it, and
// stores in other schemas. The operator has to choose, because they may be other clusters'.
// REQUIRES: `schema` has no store.
absl::Status check_other_schemas(sql::Session& session, const std::string& schema);

}  // namespace keelson::places
