// Downloads the snapshot of a running server with Maintenance.Snapshot.
#pragma once

#include "absl/status/status.h"
#include "api/base/file.h"
#include "shim/client/client_target.h"

namespace keelson::client {

// Writes the database, followed by its SHA-256, into the empty `file`. Blocks; gives up when the
// server sends nothing for five minutes.
absl::Status fetch_snapshot(const Target& target, base::File& file);

}  // namespace keelson::client
