// The rows of the command table for `backup` and `restore`.
#pragma once

#include "cli/commands/commands.h"

namespace keelson::cli {

CommandTable backup_commands();

}  // namespace keelson::cli
