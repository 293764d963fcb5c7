// Connects backends/migrate to this process's network, memory limit and terminal.
#pragma once

#include "backends/migrate/migrate.h"
#include "shim/cli/progress_line.h"
#include "shim/client/client_target.h"

namespace keelson::cli {

// Sets how a snapshot is downloaded, where it is stored temporarily ($TMPDIR), and the memory
// limit.
void configure_access(migrate::Options& options, const client::ClientFiles& tls);

// Shows progress on `line`, which outlives it.
migrate::ProgressFn report_progress(ProgressLine& line);

}  // namespace keelson::cli
