#include "shim/cli/encryption.h"

#include <cstdio>

#include "shim/cli/encryption_calls.h"
#include "shim/cli/inspect.h"
#include "shim/cli/progress_line.h"
#include "shim/cli/tool_flags.h"
#include "shim/config/encryption_table.h"
#include "shim/os/signals.h"

namespace keelson::main {

namespace {

// What config::encryption_command_table() describes.
struct Command {
  std::string_view name;
  int (*run)(const std::vector<std::string>& arguments);
};
constexpr Command kCommands[] = {
    {"status", status_command},
    {"rotate", rotate_command},
    {"verify", verify_command},
    {"inspect", inspect_command},
};

std::string help() {
  std::string out = "usage: keelson encryption COMMAND [FLAG...]\n\nCOMMAND is one of\n";
  for (const config::EncryptionCommand& each : config::encryption_command_table())
    append_row(out, each.name, 12, each.text);
  return out + "\n`keelson encryption COMMAND --help` lists the flags.\n";
}

}  // namespace

int encryption_command(const std::vector<std::string>& arguments) {
  os::Signals::ignore_pipe();
  const std::string first = arguments.empty() ? "" : arguments.front();
  for (const Command& command : kCommands) {
    if (command.name == first) return command.run({arguments.begin() + 1, arguments.end()});
  }
  if (first == "--help" || first == "-help" || first == "-h") {
    std::fputs(help().c_str(), stdout);
    return 0;
  }
  say("error: " + (first.empty() ? "a command is missing" : "there is no command " + first) +
      "\n`keelson encryption --help` lists the commands");
  return 2;
}

}  // namespace keelson::main
