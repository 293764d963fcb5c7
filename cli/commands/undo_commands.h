// The rows of `keelson history` and `keelson undo` in the table of commands.
#pragma once

#include "cli/commands/commands.h"

namespace keelson::cli {

CommandTable undo_commands();

}  // namespace keelson::cli
