// Replaces the damaged state of a running member with a peer's. See
// docs/decisions/0018-self-repair.md.
//
//   1. It looks for a healthy peer, and serves its intact keys until there is one.
//   2. It pauses: the store sees no leader and gets no entries. Raft still votes and appends, but
//      campaigns only if the cluster needs it (pause_rule.h).
//   3. It fetches a state that is newer than the store's, and installs it once its own log has
//      committed that far. Neither the WAL nor Raft's state changes.
//   4. It delivers the later entries from the WAL, and resumes.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <utility>

#include "backends/native/database/database_writer.h"
#include "backends/native/repair/damage_state.h"
#include "backends/native/repair/pause_rule.h"
#include "backends/native/repair/state_fetch.h"
#include "backends/native/repair/withheld_entries.h"
#include "raft/node/node.h"

namespace keelson::native {

// All outlive the repair.
struct RepairParts {
  const NativeOptions& options;
  const NativeParts& system;
  LogMetrics& metrics;
  const Directory& directory;
  const LogEncryption& encryption;
  DatabaseWriter& database;
  DamageState& damage;
  StateFetch& fetch;
  node::Node& node;
  node::Network* network;  // null: there are no other members
  const LogMembers& members;
  backends::LogListener& listener;
  // Gives the store the received snapshot, and loads its membership into the second argument.
  std::function<absl::Status(const core::Snapshot&, LogMembers&)> install;
  std::function<void()> on_pause_changed;
};

// Log thread only, within a task of the node.
class Repair {
 public:
  explicit Repair(RepairParts parts) : parts_(std::move(parts)) {}

  bool paused() const { return paused_; }
  // Whether step() has anything to do.
  bool active() const { return damage() != backends::Damage::kNone || paused(); }

  // An error is fatal.
  absl::Status step(Index applied);
  // In place of their delivery. REQUIRES: paused().
  void withhold(std::span<const node::Committed> entries);
  // Raft has installed the leader's snapshot, so nothing is left to repair.
  void on_snapshot_installed();

 private:
  backends::Damage damage() const { return parts_.damage.get(); }
  void follow_pause_rule();
  PauseFacts pause_facts() const;
  bool has_caught_up(MemberId member) const;
  bool has_successor() const;
  void begin_attempt();
  void on_no_peer();
  void request_state();
  void make_room();
  absl::Status install();
  void log_failure(const absl::Status& error) const;
  void retry(const absl::Status& error);
  void rest();
  void retry_after(base::Duration delay);
  absl::Status catch_up(Index applied);
  void pause();
  void resume();
  void finish();
  base::MonotonicTime now() const { return parts_.system.clock.now(); }

  const RepairParts parts_;
  bool paused_ = false;
  std::optional<uint64_t> damaged_generation_;  // see DatabaseWriter::generation()
  std::optional<WithheldEntries> withheld_;     // while paused
  bool catching_up_ = false;                    // the pause ends once all are delivered
  bool discarded_ = false;                      // the damaged file is gone, so there is no way back
  int searches_ = 0, failures_ = 0;             // in a row that found no peer, and that failed
  base::MonotonicTime next_attempt_;
  std::optional<base::MonotonicTime> commit_deadline_;  // while waiting for the log
  std::deque<base::MonotonicTime> repaired_at_;
  // See PauseFacts.
  bool needed_as_leader_ = false;
  std::optional<base::MonotonicTime> leader_lost_at_, transferred_at_;
};

}  // namespace keelson::native
