// The start of a member, up to the point where Raft can run: it locks the directory, loads the
// state (state_loader.h), opens the WAL, and bootstraps or forces a new cluster if the flags say
// so.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "backends/native/entries/wal_storage.h"
#include "backends/native/startup/state_loader.h"

namespace keelson::native {

struct Started {
  Metadata metadata;
  std::unique_ptr<WalStorage> storage;
  core::RestoredState raft;
  Index checkpoint_index;
  uint64_t checkpoint_bytes = 0;
  uint64_t unsaved_bytes = 0;     // of the WAL after the checkpoint
  bool needs_checkpoint = false;  // the database file is missing, damaged or behind a WAL record
  bool needs_segment = false;     // the WAL has corrupt records, which later reads should not meet
};

// Blocks; on the starting thread. What it has delivered is durable when it returns.
absl::StatusOr<Started> start_up(const StartupParts& parts);

}  // namespace keelson::native
