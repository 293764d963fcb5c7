// Finds the place that the flags of a server mean. start_check.h decides whether it is served.
#pragma once

#include "absl/status/status.h"
#include "shim/main/startup.h"

namespace keelson::main {

// Sets `config.sql.url` to the place that holds the store. FailedPrecondition if a restore or
// migration is unfinished. Call it before anything is written to the data directory. An empty
// `config.sql.schema` becomes the default schema, which must then have a store. Logs what else it
// finds there, and adds it to `findings`. Sets `restored` and `elsewhere`. Blocks while it connects
// to PostgreSQL.
absl::Status locate_store(Startup& startup, const Runtime& runtime);

}  // namespace keelson::main
