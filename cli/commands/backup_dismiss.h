// `keelson backup dismiss`, which ends the warning that a store lacks the writes of a timeline.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/transfer/objects/object_store.h"
#include "cli/commands/flags.h"

namespace keelson::cli {

// See Command::handler.
absl::Status run_backup_dismiss(const FlagValues& flags);

// The timelines whose stores warn that they lack the writes of `timeline`. Blocks.
absl::StatusOr<std::vector<std::string>> timelines_that_lack(objects::ObjectStore& objects,
                                                             const std::string& timeline);

}  // namespace keelson::cli
