// The table of subcommands. Dispatch, help, the man page, the flag reference and shell completions
// are all derived from it: a new command needs a row in commands.cc and a handler. Thread-safe.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/commands/flags.h"

namespace keelson::cli {

// An entry of a definition list.
struct Term {
  std::string_view name, text;
};

struct Command {
  // The words after "keelson". "encryption status" is nested in the row "encryption".
  std::string_view path;
  std::string_view summary;            // one line without a final period
  std::string_view usage = "[flags]";  // follows the path
  std::string_view description = {};   // one paragraph per line
  std::span<const Term> terms = {};    // follow the description
  std::span<const Flag> flags = {};
  bool takes_operands = false;  // see FlagValues::operands()
  // Runs on the main thread before any other starts. The dispatcher prints the error message,
  // unless it is empty, and exits with 2 for a usage_error(), otherwise 1. Null for a group of
  // commands.
  absl::Status (*handler)(const FlagValues& flags) = nullptr;

  // The last word of the path, and the words before it.
  std::string_view name() const { return path.substr(path.rfind(' ') + 1); }
  std::string_view parent() const { return name() == path ? "" : path.substr(0, path.rfind(' ')); }
  // "keelson PATH", and "keelson PATH USAGE".
  std::string title() const { return "keelson " + std::string(path); }
  std::string synopsis() const { return title() + " " + std::string(usage); }
};

using CommandTable = std::span<const Command>;

CommandTable command_table();

// The commands directly below `path`; "" is the top level.
std::vector<Command> subcommands(CommandTable table, std::string_view path);
// Null if there is no such command.
const Command* find_command(CommandTable table, std::string_view parent, std::string_view name);

}  // namespace keelson::cli
