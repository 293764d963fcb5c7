// `keelson undo`. Main thread only.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_undo(const FlagValues& flags);

}  // namespace keelson::cli
