// One timeline of a continuous backup as the past.
#pragma once

#include <memory>

#include "backends/transfer/history/backup_changes.h"
#include "cli/undo/past/past.h"

namespace keelson::undo {

// `reader` must outlive the result.
std::unique_ptr<Past> make_backup_past(backup::BackupReader& reader,
                                       const history::BackupOptions& options);

}  // namespace keelson::undo
