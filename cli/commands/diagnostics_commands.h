// The rows of the command table for `inspect` and `doctor`.
#pragma once

#include "cli/commands/commands.h"

namespace keelson::cli {

CommandTable diagnostics_commands();

}  // namespace keelson::cli
