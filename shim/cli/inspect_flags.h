// The flags of `keelson encryption inspect`. Pure but for the environment that it is given.
#pragma once

#include <string>
#include <vector>

#include "backends/migrate/migrate.h"
#include "shim/cli/tool_flags.h"
#include "shim/client/client_target.h"

namespace keelson::main {

struct InspectFlags {
  migrate::Options source;  // its `from`, and what goes with it
  ClientFiles client;
  std::string keys_file;                     // "": nothing is opened
  std::string storage_prefix = "/registry";  // --etcd-prefix, without a slash at its end
  bool json = false;
  bool help = false;
};

// "" or what is wrong.
std::string parse_inspect_flags(const std::vector<std::string>& arguments,
                                const Environment& environment, InspectFlags& out);
std::string inspect_help();

}  // namespace keelson::main
