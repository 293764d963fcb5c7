// Where a server's store is, so that backups can tell a restart from a copy. Thread-safe.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "shim/main/startup.h"

namespace keelson::main {

// See backup::Options::location. Connects to PostgreSQL. REQUIRES: the store has been opened.
absl::StatusOr<std::string> store_location(const Startup& startup, const Runtime& runtime);

// See backup::Options::place. Does no I/O on the store.
absl::StatusOr<std::string> store_place(const Startup& startup, const Runtime& runtime);

// Links are not followed, so the path need not exist.
std::string absolute_path(const std::string& path);

}  // namespace keelson::main
