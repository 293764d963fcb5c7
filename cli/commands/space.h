// `keelson inspect`. See inspect.h for `keelson encryption inspect`.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_space_report(const FlagValues& flags);

}  // namespace keelson::cli
