// Validates the flags of `keelson migrate`. No I/O; all errors are usage errors.
#pragma once

#include "backends/migrate/migrate.h"
#include "shim/cli/store_flags.h"
#include "shim/client/client_target.h"

namespace keelson::cli {

struct MigrateFlags {
  migrate::Options options;
  bool live = false;
  client::ClientFiles source_tls;
  client::ClientFiles destination_tls;  // for --live
};

absl::StatusOr<MigrateFlags> parse_migrate_flags(const FlagValues& values,
                                                 const Environment& environment);

}  // namespace keelson::cli
