// The flags of `keelson restore`. No I/O; all errors are usage errors.
#pragma once

#include <optional>

#include "cli/commands/client_flags.h"
#include "cli/migrate/migrate.h"
#include "cli/restore/backup_source.h"
#include "cli/undo/live/key_restore.h"

namespace keelson::cli {

struct RestoreFlags {
  backup::RestoreOptions source;
  migrate::Options destination;          // for a new store
  std::optional<undo::KeyOptions> keys;  // or for a running server
};

// RFC 3339 with a zone, also as `date --rfc-3339` prints it.
std::optional<absl::Time> parse_time(std::string text);
// From --to-time and --to-revision.
absl::StatusOr<backup::Target> parse_restore_target(const FlagValues& values);

absl::StatusOr<RestoreFlags> parse_restore_flags(const FlagValues& values,
                                                 const Environment& environment);

}  // namespace keelson::cli
