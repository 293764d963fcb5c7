// What a Replica and its components use but do not own.
#pragma once

#include <atomic>

#include "api/base/published.h"
#include "backends/contract/log.h"
#include "backends/native/database/database_writer.h"
#include "backends/native/entries/wal_queue.h"
#include "backends/native/entries/wal_upkeep.h"
#include "backends/native/repair/damage_state.h"
#include "backends/native/repair/state_fetch.h"
#include "backends/native/replica/current_database.h"
#include "backends/native/replica/raft_status.h"
#include "backends/native/space/quorum_space.h"
#include "raft/node/inbox.h"

namespace keelson::native {

// All outlive the log thread's last turn.
struct ReplicaParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  MemberId self;
  backends::LogListener& listener;

  // The log thread's alone, once it runs.
  CurrentDatabase& databases;
  WalQueue& wal;

  // For jobs of `wal`, and for the log thread while that runs inline.
  WalStorage& storage;
  WalUpkeep& upkeep;

  // Shared with other threads, as each class says.
  Directory& directory;
  LogEncryption& encryption;
  DatabaseWriter& database_writer;
  Checkpointer& checkpointer;
  SavedIndex& saved_index;
  const DiskLedger& disk;
  QuorumSpace& quorum_space;
  DamageState& damage;
  StateFetch& fetch;
};

// How a Replica and the other threads reach each other. LogThread owns it.
struct ReplicaChannel {
  node::Inbox inbox;
  base::Published<RaftStatus> status = {};  // set by the log thread
  std::atomic<Index> applied = {};          // set by the store
};

}  // namespace keelson::native
