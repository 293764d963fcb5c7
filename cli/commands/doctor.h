// `keelson doctor`.
#pragma once

#include <optional>

#include "api/base/backend.h"
#include "cli/commands/flags.h"
#include "shim/client/connection.h"

namespace keelson::cli {

absl::Status run_doctor(const FlagValues& flags);

// As its report names it. Nothing if the server gives none.
std::optional<base::Backend> backend_of(const client::Target& target);

}  // namespace keelson::cli
