// keelson bump-revision: for a rollback or a failover of an SQL database that the servers cannot
// judge by themselves.
#pragma once

#include "absl/status/status.h"
#include "cli/commands/flags.h"

namespace keelson::cli {

absl::Status run_bump_revision(const FlagValues& flags);

}  // namespace keelson::cli
