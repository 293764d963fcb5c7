// The texts that are generated from the command table and the server's flag table. Pure.
#pragma once

#include <string>
#include <string_view>

#include "cli/commands/commands.h"

namespace keelson::cli {

// The ways to call keelson, on one screen.
std::string usage_text(CommandTable table);
// `keelson --help`: the usage and the server's flags.
std::string server_help(CommandTable table);
// `keelson COMMAND --help`.
std::string command_help(CommandTable table, const Command& command);

// keelson(1) in roff. `date` is YYYY-MM-DD.
std::string man_page(CommandTable table, std::string_view version, std::string_view date);
// docs/operating/flags.md.
std::string flag_reference(CommandTable table);

// Scripts that complete commands, flags, choices and paths. They omit flags that have no effect.
std::string bash_completion(CommandTable table);
std::string zsh_completion(CommandTable table);
std::string fish_completion(CommandTable table);

}  // namespace keelson::cli
