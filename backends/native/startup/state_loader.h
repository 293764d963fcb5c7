// Gives the store its state at a start, from the first of these copies that is whole:
//
//   1. the newest checkpoint in the database file, plus the WAL;
//   2. the checkpoint of the file's older meta page, plus the WAL;
//   3. the WAL from the cluster's first entry;
//   4. a peer's state, plus the WAL.
//
// The later ones are tried only if the file is damaged, missing or too old. An intact file of
// another member, version or history is a mistake that they would hide, and nothing replaces a
// damaged WAL. Only the last changes the directory. See docs/decisions/0018-self-repair.md.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/native/log_metrics.h"
#include "backends/native/repair/state_fetch.h"
#include "backends/native/startup/recovery.h"

namespace keelson::native {

// All outlive the start.
struct StartupParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  Directory& directory;
  LogEncryption& encryption;
  LogMembers& members;
  backends::LogListener& listener;
  // That of the listener's empty state. It is replaced if a checkpoint is installed.
  std::shared_ptr<Database>& database;
  std::function<std::shared_ptr<Database>()> make_database;
  StateFetch& fetch;
  // Starts the network for a repair. Null if there is none.
  std::function<node::Network*(const backends::Identity&)> connect;
};

// Returns the state that the listener has got, or an error that says what loses the least.
// `held` are the locked segments. Blocks; on the starting thread.
absl::StatusOr<DeliveredState> load_state(const StartupParts& parts,
                                          std::vector<wal::HeldSegment>& held);

}  // namespace keelson::native
