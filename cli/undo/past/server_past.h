// The history of a running server as the past, read through the etcd API. It has the revisions
// since the last compaction, and no times.
#pragma once

#include <memory>
#include <string>

#include "cli/undo/live/server.h"
#include "cli/undo/past/past.h"

namespace keelson::undo {

// It has only the keys that begin with `prefix`, but needs the permission to watch all. A loaded
// state lacks the keys that have a lease. `server` must outlive the result.
std::unique_ptr<Past> make_server_past(Server& server, std::string prefix);

}  // namespace keelson::undo
