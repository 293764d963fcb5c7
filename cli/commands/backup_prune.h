// The handler of `keelson backup prune`. See Command::handler.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_backup_prune(const FlagValues& flags);

}  // namespace keelson::cli
