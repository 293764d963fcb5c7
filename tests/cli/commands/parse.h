// Parses a subcommand's arguments as the dispatcher and its handler do.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "cli/commands/commands.h"
#include "cli/commands/store_flags.h"

namespace keelson::cli {

inline const Command& migrate_command() {
  return *find_command(command_table(), "", "migrate");
}

inline const Command& inspect_command() {
  return *find_command(command_table(), "encryption", "inspect");
}

// Returns the error message, or "" and fills `out`. Any error must be a usage error.
template <typename Flags>
std::string parse_arguments(const Command& command,
                            absl::StatusOr<Flags> (*validate)(const FlagValues&,
                                                              const Environment&),
                            const std::vector<std::string>& arguments,
                            const Environment& environment, Flags& out) {
  const absl::StatusOr<FlagValues> values = FlagValues::parse(command.flags, arguments);
  const absl::StatusOr<Flags> flags =
      values.ok() ? validate(*values, environment) : values.status();
  if (flags.ok()) out = *flags;
  EXPECT_EQ(is_usage_error(flags.status()), !flags.ok()) << flags.status();
  return base::error_text(flags.status());
}

}  // namespace keelson::cli
