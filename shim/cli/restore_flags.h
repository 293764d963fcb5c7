// The flags of `keelson restore`. No I/O; all errors are usage errors.
#pragma once

#include <optional>

#include "backends/transfer/backup/restore/backup_source.h"
#include "backends/transfer/backup/restore/key_restore.h"
#include "backends/transfer/migrate/migrate.h"
#include "shim/cli/client_flags.h"

namespace keelson::cli {

struct RestoreFlags {
  backup::RestoreOptions source;
  migrate::Options destination;            // for a new store
  std::optional<backup::KeyOptions> keys;  // or for a running server
};

absl::StatusOr<RestoreFlags> parse_restore_flags(const FlagValues& values,
                                                 const Environment& environment);

}  // namespace keelson::cli
