// What a plan checks in the running server before its first write. Blocks; one thread.
#pragma once

#include <string>
#include <vector>

#include "cli/migrate/state.h"
#include "cli/undo/live/plan_writer.h"
#include "cli/undo/live/server.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// Fails if an alarm or a prefix quota would stop the plan, as the server is now. `warnings`
// receives what could not be checked.
absl::Status check_store_takes(const migrate::State& past, const Plan& plan, WriteStyle style,
                               Server& server, std::vector<std::string>& warnings);

// A warning if the server's revision is below that of the restore point, or else "". `key` is one
// that the caller may read.
absl::StatusOr<std::string> revision_warning(Revision point, const std::string& key,
                                             Server& server);

}  // namespace keelson::undo
