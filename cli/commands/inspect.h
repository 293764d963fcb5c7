// The handler of `keelson encryption inspect`; see Command::handler.
#pragma once

#include "cli/commands/flags.h"

namespace keelson::cli {

// Fails if the store cannot be read or --keys does not decrypt a value.
absl::Status run_inspect(const FlagValues& values);

}  // namespace keelson::cli
