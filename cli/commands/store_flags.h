// The flags that select a store, shared by the subcommands. No I/O; all errors are usage errors.
#pragma once

#include <string>
#include <string_view>

#include "cli/commands/client_flags.h"
#include "cli/commands/flags.h"
#include "cli/migrate/migrate.h"

namespace keelson::cli {

// Parses a STORE, with the server's parser for a database. The caller adds the flag's name to an
// error. `flags` must have --backend-schema.
absl::StatusOr<places::Endpoint> parse_store_url(const std::string& text, const FlagValues& flags,
                                                 const Environment& environment,
                                                 bool is_destination);
// Parses --from or --to (`name`), falling back to KEELSON_MIGRATE_FROM or KEELSON_MIGRATE_TO.
absl::StatusOr<places::Endpoint> parse_store(const FlagValues& flags,
                                             const Environment& environment, std::string_view name);
// Parses --from and the flags that control how it is read.
absl::StatusOr<migrate::Options> parse_source(const FlagValues& flags,
                                              const Environment& environment);

}  // namespace keelson::cli
