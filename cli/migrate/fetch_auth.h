// Reads the users and roles of a running server, including password hashes, from its snapshot.
#pragma once

#include <string>

#include "cli/migrate/live/auth_plan.h"
#include "cli/migrate/source.h"

namespace keelson::migrate {

// Blocks while the snapshot is downloaded into an unlinked file in `access.folder`. Loads no keys,
// and so needs no encryption configuration. A failed download keeps its gRPC code.
absl::StatusOr<live::AuthData> fetch_auth(const std::string& endpoint, const EtcdAccess& access,
                                          const Parts& parts);

}  // namespace keelson::migrate
