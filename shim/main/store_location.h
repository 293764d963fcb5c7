// Where a server's store is, so that backups can tell a restart from a copy. Thread-safe.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "shim/main/startup.h"

namespace keelson::main {

// See backup::Options::location. Connects to PostgreSQL. REQUIRES: the store has been opened.
absl::StatusOr<std::string> store_location(const Startup& startup, const Runtime& runtime);

}  // namespace keelson::main
