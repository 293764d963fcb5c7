// `keelson restore` into a running store. Main thread only.
#pragma once

#include "cli/commands/past_access.h"
#include "cli/commands/restore_flags.h"

namespace keelson::cli {

// REQUIRES: `flags.keys` is set, and `access` has a server.
absl::Status restore_keys(const RestoreFlags& flags, PastAccess& access, bool json,
                          backup::RestoreReport& point);

}  // namespace keelson::cli
