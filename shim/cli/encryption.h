// `keelson encryption COMMAND`: what an operator asks about encryption at rest.
#pragma once

#include <string>
#include <vector>

namespace keelson::main {

// `arguments` are those behind the word "encryption". Returns the exit code, 2 for wrong usage.
// Called on the main thread, before there are others.
int encryption_command(const std::vector<std::string>& arguments);

}  // namespace keelson::main
