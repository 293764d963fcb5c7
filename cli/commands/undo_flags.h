// The flags and operands of `keelson history` and `keelson undo`. No I/O; all errors are usage
// errors.
#pragma once

#include "backends/transfer/history/change_log.h"
#include "cli/commands/flags.h"
#include "cli/undo/live/undo_job.h"

namespace keelson::cli {

// `now` is what a duration in --since and --until counts back from.
absl::StatusOr<history::HistoryOptions> parse_history_flags(const FlagValues& flags,
                                                            absl::Time now);

// Leaves UndoOptions::waits_for_archive unset.
absl::StatusOr<undo::UndoOptions> parse_undo_flags(const FlagValues& flags);

}  // namespace keelson::cli
