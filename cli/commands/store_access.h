// Connects cli/migrate to this process's network, memory limit and terminal.
#pragma once

#include "cli/commands/client_flags.h"
#include "cli/commands/progress_line.h"
#include "cli/migrate/migrate.h"

namespace keelson::cli {

// How a snapshot is downloaded, and where it is stored temporarily ($TMPDIR).
migrate::EtcdAccess snapshot_access(const ClientFlags& flags);
// Sets that and the memory limit, and chooses the place of a URL that can mean several. Refuses a
// destination's schema that no server would accept.
absl::Status configure_access(migrate::Options& options, const ClientFlags& flags);

// Shows progress on `line`, which outlives it.
migrate::ProgressFn report_progress(ProgressLine& line);

}  // namespace keelson::cli
