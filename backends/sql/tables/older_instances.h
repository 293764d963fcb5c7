// Keeps a process from using a database beside an instance of a lower feature level. That one could
// not apply all entries of this release, and would ignore the stored rules of encryption.
#pragma once

#include "absl/status/status.h"
#include "api/base/threads.h"
#include "backends/sql/driver/database.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// FailedPrecondition if such an instance is live. A dump and a crash leave rows with a recent
// heartbeat too, so only a further heartbeat counts. The call waits for one while there is such a
// row, at most for kLiveMilliseconds. REQUIRES: the tables exist; no open transaction.
absl::Status refuse_older_instances(const Database& database, Session& session,
                                    base::Threads& threads);

}  // namespace keelson::sql
