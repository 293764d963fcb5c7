// The handler of `keelson restore`. See Command::handler.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_restore(const FlagValues& values);

}  // namespace keelson::cli
