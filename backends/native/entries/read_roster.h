// Reads the cluster membership from a checkpoint. Thread-compatible.
#pragma once

#include "absl/status/statusor.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/roster.h"

namespace keelson::native {

// From stored rows. DataLoss for a malformed row, or the reader's failure().
absl::StatusOr<backends::Roster> read_roster(backends::CheckpointReader& checkpoint);

// From the state in memory, whose rows are always well-formed.
backends::Roster roster_of(const backends::CheckpointSource& state);

}  // namespace keelson::native
