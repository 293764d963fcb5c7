// The subcommand `keelson encryption inspect`.
#pragma once

#include <string>
#include <vector>

namespace keelson::main {

// Returns the exit code: 0 counted, and all that was tried opens; 1 not counted (a sentence stands
// on stderr), or a value does not open; 2 wrong usage. Called on the main thread.
int inspect_command(const std::vector<std::string>& arguments);

}  // namespace keelson::main
