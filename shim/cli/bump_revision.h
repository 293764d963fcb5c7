// keelson bump-revision: for a rollback of an SQL database that the servers cannot detect.
#pragma once

#include "absl/status/status.h"
#include "shim/cli/flags.h"

namespace keelson::cli {

absl::Status run_bump_revision(const FlagValues& flags);

}  // namespace keelson::cli
