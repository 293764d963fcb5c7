// The server's flag table (shim/config) in the form that the generated texts need. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/commands/flags.h"
#include "shim/config/flag_table.h"

namespace keelson::cli {

// How flags are set, one paragraph per line.
inline constexpr std::string_view kServerFlagRules =
    "Write a flag as --flag=value or --flag value. A boolean flag is enabled by --flag and "
    "disabled by --flag=false. A DURATION is a number with a unit, such as 500ms or 1h30m.\n"
    "Server flags can also be set by environment variables: ETCD_MAX_TXN_OPS sets --max-txn-ops. "
    "As in etcd, setting both a flag and its ETCD_* variable is an error. kine's flags use KINE_* "
    "variables, which are read only if --endpoint or KINE_ENDPOINT is set, and which the command "
    "line overrides.\n"
    "Flags described as having no effect are accepted for compatibility and log a warning.";

struct ServerFlagGroup {
  std::string_view title;
  std::vector<config::FlagSpec> flags;
};

// True for a key of the configuration file that has no flag.
bool is_file_only(const config::FlagSpec& spec);
// All command-line flags, in the order of the table.
std::vector<ServerFlagGroup> server_flag_groups();

Flag to_flag(const config::FlagSpec& spec);
// The help as complete sentences, also for an unsupported flag.
std::string help_of(const config::FlagSpec& spec);

}  // namespace keelson::cli
