// `keelson history`. Main thread only.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_history(const FlagValues& flags);

}  // namespace keelson::cli
