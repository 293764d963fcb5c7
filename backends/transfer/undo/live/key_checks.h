// What a plan checks in the running server before its first write. Blocks; one thread.
#pragma once

#include <string>

#include "backends/transfer/migrate/state.h"
#include "backends/transfer/undo/live/server.h"
#include "backends/transfer/undo/plan/plan.h"

namespace keelson::undo {

// ResourceExhausted if a prefix quota would stop the plan halfway, as the server is now. Returns a
// warning if that cannot be checked, or else "". With `removals_make_room`, the plan's removals
// count before its writes.
absl::StatusOr<std::string> check_quotas(const migrate::State& past, const Plan& plan,
                                         bool removals_make_room, Server& server);

// A warning if the server's revision is below that of the restore point, or else "". `key` is one
// that the caller may read.
absl::StatusOr<std::string> revision_warning(Revision point, const std::string& key,
                                             Server& server);

}  // namespace keelson::undo
