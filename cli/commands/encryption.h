// The handlers of the `keelson encryption` commands that call a running server; see
// Command::handler.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_encryption_status(const FlagValues& flags);
absl::Status run_encryption_verify(const FlagValues& flags);
absl::Status run_encryption_rotate(const FlagValues& flags);

}  // namespace keelson::cli
