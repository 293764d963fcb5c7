// The handlers of `keelson backup`. See Command::handler.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_backup_now(const FlagValues& flags);
absl::Status run_backup_list(const FlagValues& flags);
absl::Status run_backup_verify(const FlagValues& flags);

}  // namespace keelson::cli
