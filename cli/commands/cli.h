// The entry points of the command line for main(). Call them on the main thread, before any other
// thread starts.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/commands/commands.h"
#include "shim/config/config.h"

namespace keelson::cli {

// If the first of `arguments` (argv without the program name) names a subcommand, runs it and
// returns its exit code: 0 for success, 1 for failure, 2 for a usage error. Otherwise returns
// nullopt: the arguments are the server's.
std::optional<int> run_subcommand(const std::vector<std::string>& arguments,
                                  CommandTable table = command_table());

// Prints what config::load() asks for, if anything: the help, the version, or an error with usage.
void print_outcome(const config::Outcome& outcome);

}  // namespace keelson::cli
