// Validates the flags of `keelson encryption inspect`. No I/O; all errors are usage errors.
#pragma once

#include <string>

#include "cli/commands/client_flags.h"
#include "cli/commands/store_flags.h"
#include "cli/migrate/migrate.h"

namespace keelson::cli {

struct InspectFlags {
  migrate::Options source;
  ClientFlags source_client;
  std::string keys_file;       // if empty, values are only counted
  std::string storage_prefix;  // --etcd-prefix
  bool json = false;
};

absl::StatusOr<InspectFlags> parse_inspect_flags(const FlagValues& values,
                                                 const Environment& environment);

}  // namespace keelson::cli
