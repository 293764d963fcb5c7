// The log in an SQL database. The database orders the batches and makes them durable. Each instance
// delivers them in that order, its own and those of the others, so there is no leader, and reads of
// data never reach SQL. Decision 0008 has the reasons.
//
//   driver/  what an engine implements: Database, Session and Dialect
//   tables/  the schema and the statements, the same for every engine
//   choice/  which of several database servers to use
//   crypt/   encryption at rest
//   log/     the components that this class connects, and their threads
#pragma once

#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "backends/contract/log.h"
#include "backends/sql/driver/database.h"
#include "backends/sql/options.h"
#include "backends/storage/values/spill_writer.h"

namespace keelson::sql {

// Without `spill`, all values stay in memory.
std::unique_ptr<backends::Log> make_sql_log(SqlOptions options, std::unique_ptr<Database> database,
                                            const SqlRuntime& runtime,
                                            std::unique_ptr<values::SpillWriter> spill = nullptr);

}  // namespace keelson::sql
