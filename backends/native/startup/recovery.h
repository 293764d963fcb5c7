// Recovers a data directory written by Keelson or etcd. Each stage consumes the result of the one
// before it, so no other order compiles:
//
//   Stage                             What it does                           What it changes
//   StoredState::read()               reads the checkpoint and the WAL       nothing
//   CheckedState::check_membership()  refuses a member that must not vote    nothing
//   DeliveredState::deliver()         gives the store its state              the listener
//   FinishedState::finish()           completes what a crash interrupted     the directory
//   FinishedState::raft_state()       gives Raft its state                   nothing
//
// So the directory is changed only once it is certain that the state can be served. An offline
// reader takes no part in the cluster: it goes from read() to deliver_offline(), and ends there.
//
// After an error, a caller may begin again with another RecoveryPlan, unless its RecoveryReport
// says that the listener has changed.
//
// Blocks; on the starting thread. DataLoss means corrupt or missing data; FailedPrecondition means
// intact files that this member must not use.
#pragma once

#include <cstdint>
#include <utility>

#include "absl/status/statusor.h"
#include "backends/contract/log.h"
#include "backends/native/database/database_loader.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/startup/stored_state.h"
#include "raft/core/raft.h"

namespace keelson::native {

// Replaces the listener's state and `members` with the checkpoint's.
absl::Status install(CheckpointFile& checkpoint, const LogEncryption& encryption,
                     const LoadParts& parts, backends::LogListener& listener, LogMembers& members);

// A stored state with which the member may take part in its cluster: the checkpoint does not list
// it as removed, and the checks of old_etcd.h and voter_check.h have passed.
class CheckedState {
 public:
  static absl::StatusOr<CheckedState> check_membership(StoredState stored);

  const StoredState& stored() const { return stored_; }

 private:
  friend class DeliveredState;

  explicit CheckedState(StoredState stored) : stored_(std::move(stored)) {}
  static absl::Status check_voters(const StoredState& stored);

  StoredState stored_;
};

// Who gets the state.
struct DeliveryTarget {
  backends::LogListener& listener;
  LogMembers& members;
  Database& database;  // gets the file that the state is loaded from
};

// The listener has got the checkpoint, whose checksum is verified, and every committed entry after
// it, in order. For a sole voter every entry on disk is committed, and stored().log() says so.
class DeliveredState {
 public:
  // REQUIRES: the encryption has been started, unless StoredState::known_plaintext(); `report` does
  // not say that the listener has changed.
  static absl::StatusOr<DeliveredState> deliver(CheckedState checked, const DeliveryTarget& target,
                                                RecoveryReport& report);
  // For offline readers. Delivers the entries after the WAL's commit index too, because the cluster
  // may have acknowledged them. REQUIRES: as deliver().
  static absl::Status deliver_offline(StoredState stored, const DeliveryTarget& target,
                                      RecoveryReport& report);

  const StoredState& stored() const { return stored_; }

 private:
  friend class FinishedState;

  explicit DeliveredState(StoredState stored)
      : stored_(std::move(stored)), last_delivered_(stored_.checkpoint_index()) {}
  absl::Status deliver_committed(const DeliveryTarget& target, RecoveryReport& report);
  absl::Status check_anonymous_writes() const;
  absl::Status replay(Index to, const DeliveryTarget& target);

  StoredState stored_;
  Index last_delivered_;
};

// The database file is the checkpoint that was delivered, if there was one, so the WAL may be
// opened for writing.
class FinishedState {
 public:
  // Completes the installation of a snapshot that a crash interrupted, and logs the damage that the
  // WAL has survived. REQUIRES: `directory` is the one that was read.
  static absl::StatusOr<FinishedState> finish(DeliveredState delivered, Directory& directory);

  const StoredState& stored() const { return stored_; }
  // Raft's initial state. It has the undelivered entries and, if there are peers, up to
  // `catchup_entries` earlier ones. `members` are those that the state was delivered to.
  absl::StatusOr<core::RestoredState> raft_state(const LogMembers& members,
                                                 uint64_t catchup_entries) const;

 private:
  FinishedState(StoredState stored, Index last_delivered)
      : stored_(std::move(stored)), last_delivered_(last_delivered) {}
  size_t first_reloaded(uint64_t catchup_entries) const;
  core::HardState hard_state() const;

  StoredState stored_;
  Index last_delivered_;
};

}  // namespace keelson::native
