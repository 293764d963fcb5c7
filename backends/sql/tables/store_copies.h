// Chooses among the servers of a database URL. After failovers, several may have a copy of the
// store, and a former primary may accept writes again. Both functions block while they connect.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/ids.h"
#include "api/base/log.h"
#include "api/base/waiter.h"
#include "backends/sql/driver/database.h"

namespace keelson::sql {

struct StoreCopy {
  std::string server;  // of Database::servers(); "" for the URL's only one
  ClusterId cluster;
  int64_t epoch = 0;        // see ServerRecord
  ServerIdentity identity;  // empty if the server is read-only
  bool recorded = false;    // its ServerRecord names it, so instances have used it

  // Of two copies of one store, the higher is the one to use.
  auto rank() const { return std::pair(epoch, recorded); }
};

// The copies on the servers that respond and accept writes. Ends early if `waiter` is stopped.
std::vector<StoreCopy> find_writable_copies(const Database& database, const base::Waiter& waiter);

// Connects to the server with the newest copy, or without any to the first primary, and makes
// `database` prefer it. FailedPrecondition if the newest copy is read-only, or if the servers have
// different stores.
absl::StatusOr<std::unique_ptr<Session>> connect_to_store(Database& database, base::Logger& logger);

}  // namespace keelson::sql
