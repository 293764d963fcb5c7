// `keelson migrate --live`: replicates a running source until the operator cuts over.
#pragma once

#include "cli/commands/migrate_flags.h"

namespace keelson::cli {

// SIGUSR1 starts the cutover; SIGINT and SIGTERM cancel. REQUIRES: `flags` came from
// parse_migrate_flags(), and no other thread exists yet, so that all inherit the signal mask.
absl::Status migrate_live(const MigrateFlags& flags);

}  // namespace keelson::cli
