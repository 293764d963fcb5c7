// The flags and operands of `keelson history` and `keelson undo`. No I/O; all errors are usage
// errors.
#pragma once

#include "backends/transfer/undo/history/change_log.h"
#include "backends/transfer/undo/live/undo_job.h"
#include "shim/cli/flags.h"

namespace keelson::cli {

// `now` is what a duration in --since and --until counts back from.
absl::StatusOr<undo::HistoryOptions> parse_history_flags(const FlagValues& flags, absl::Time now);

// Leaves UndoOptions::waits_for_archive unset.
absl::StatusOr<undo::UndoOptions> parse_undo_flags(const FlagValues& flags);

}  // namespace keelson::cli
