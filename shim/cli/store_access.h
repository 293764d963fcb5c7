// What a tool of the command line needs of the process to read a store.
#pragma once

#include "backends/migrate/migrate.h"
#include "shim/cli/progress_line.h"
#include "shim/client/client_target.h"

namespace keelson::main {

// Completes `options`: how a running server is asked, where its snapshot lies meanwhile ($TMPDIR),
// how much memory there is.
void give_access(migrate::Options& options, const ClientFiles& client);

// Shows progress on `line`, which outlives it.
migrate::ProgressFn progress_on(ProgressLine& line);

}  // namespace keelson::main
