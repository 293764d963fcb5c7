// Access to the rows of a running store, for backups and reports.
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"

namespace keelson::backends {

// Returns an error once the reader must release the state: the store is stopping, or compacted rows
// that only readers keep use too much memory or quota.
using InterruptCheck = absl::FunctionRef<absl::Status()>;

// Thread-safe.
class StateReader {
 public:
  using Visitor = absl::FunctionRef<absl::Status(const CheckpointSource&, InterruptCheck)>;

  virtual ~StateReader() = default;
  // Calls `visit` with the published state on the calling thread, which must be allowed to block,
  // and returns its result. Writes continue meanwhile, but compaction frees no memory, so a slow
  // visitor must call the check regularly. Unavailable while a snapshot is being installed.
  virtual absl::Status read_state(Visitor visit) = 0;
};

}  // namespace keelson::backends
