// The handler of `keelson migrate`; see Command::handler.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

// Succeeds once the destination is complete and verified.
absl::Status run_migrate(const FlagValues& values);

}  // namespace keelson::cli
