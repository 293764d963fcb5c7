// Validates the flags of `keelson migrate`. No I/O; all errors are usage errors.
#pragma once

#include "cli/commands/client_flags.h"
#include "cli/commands/store_flags.h"
#include "cli/migrate/migrate.h"

namespace keelson::cli {

struct MigrateFlags {
  migrate::Options options;
  bool live = false;
  ClientFlags source_client;
  ClientFlags destination_client;  // for --live
  bool same_credentials = false;   // the destination takes the source's, once they are complete
};

absl::StatusOr<MigrateFlags> parse_migrate_flags(const FlagValues& values,
                                                 const Environment& environment);

}  // namespace keelson::cli
