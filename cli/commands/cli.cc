#include "cli/commands/cli.h"

#include <span>

#include "api/base/passwords.h"
#include "cli/commands/client_flags.h"
#include "cli/commands/manual.h"
#include "cli/commands/output.h"
#include "shim/os/signals.h"

namespace keelson::cli {

namespace {

int exit_code(const Command& command, const absl::Status& status) {
  if (status.ok()) return 0;
  if (!status.message().empty()) print_message("error: " + base::error_text(status));
  if (const std::string hint = credentials_hint(status); !hint.empty()) print_message(hint);
  if (!is_usage_error(status)) return 1;
  print_message("Run '" + command.title() + " --help' for usage.");
  return 2;
}

absl::Status run_command(CommandTable table, const Command& command,
                         std::span<const std::string> arguments) {
  if (command.handler == nullptr && !arguments.empty()) {
    if (!arguments[0].starts_with('-'))
      return usage_error("unknown command " + base::mask_url(arguments[0]));
    arguments = arguments.first(1);  // a group ignores whatever follows --help
  }
  KEELSON_ASSIGN_OR_RETURN(const FlagValues flags,
                           FlagValues::parse(command.flags, arguments, command.takes_operands));
  if (flags.boolean("help")) {
    print_result(command_help(table, command));
    return absl::OkStatus();
  }
  return command.handler == nullptr ? usage_error("a command is required") : command.handler(flags);
}

}  // namespace

std::optional<int> run_subcommand(const std::vector<std::string>& arguments, CommandTable table) {
  const Command* command = nullptr;
  std::span<const std::string> rest = arguments;
  for (; !rest.empty(); rest = rest.subspan(1)) {
    const Command* nested = find_command(table, command == nullptr ? "" : command->path, rest[0]);
    if (nested == nullptr) break;
    command = nested;
  }
  if (command == nullptr) return std::nullopt;
  os::Signals::ignore_pipe();
  absl::Status status = run_command(table, *command, rest);
  status.Update(finish_results());
  return exit_code(*command, status);
}

void print_outcome(const config::Outcome& outcome) {
  print_result(outcome.show_help ? server_help(command_table()) : outcome.out);
  print_to_stderr(outcome.err);
  if (outcome.show_usage) print_to_stderr(usage_text(command_table()));
}

}  // namespace keelson::cli
