// Recovers a data directory written by Keelson or etcd: reads the checkpoint and the WAL, checks
// that they belong together, and delivers them to the store. Only finish() modifies the directory,
// once it is certain that the state can be served.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "backends/contract/log.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/database_loader.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/entries/log_members.h"
#include "backends/native/startup/directory.h"
#include "backends/native/startup/member_id.h"
#include "raft/core/raft.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// Replaces the listener's state and `members` with the checkpoint's.
absl::Status install(CheckpointFile& checkpoint, const LogEncryption& encryption,
                     const LoadParts& parts, backends::LogListener& listener, LogMembers& members);

// Used by the starting thread. DataLoss means corrupt or missing data; FailedPrecondition means
// intact files that this member must not use.
class Recovery {
 public:
  // What the WAL is replayed on. For the last, it must have every entry since the cluster began.
  enum class Base : uint8_t { kNewestCheckpoint, kOlderCheckpoint, kNothing };
  // What an error of read() is due to, if that is known.
  enum class Fault : uint8_t { kUnknown, kWal, kCheckpointTooOld, kPartialCopy };

  // All outlive it.
  Recovery(const Directory& directory, const NativeOptions& options, const NativeParts& parts,
           const LogEncryption& encryption)
      : directory_(directory), options_(options), parts_(parts), encryption_(encryption) {}

  // The database file has just come from a peer, so Raft's index and term prove its history.
  void set_from_peer() { from_peer_ = true; }
  bool from_peer() const { return from_peer_; }
  // A WAL that has to replace the whole database file may have up to `max_replay_bytes`.
  // REQUIRES: the directory is locked.
  absl::Status read(Base base = Base::kNewestCheckpoint, uint64_t max_replay_bytes = UINT64_MAX);
  Fault fault() const { return fault_; }
  // Whether the listener has got a checkpoint or entries, which cannot be taken back.
  bool changed_listener() const { return changed_listener_; }
  // Whether the member may take part in its cluster with this directory; see old_etcd.h and
  // voter_check.h. Reading the data needs no such check. REQUIRES: read().
  absl::Status check_membership();
  // FailedPrecondition, with advice, if `roster` has this member among the removed ones.
  absl::Status check_not_removed(const backends::Roster& roster) const;
  // The checksum is only verified while the keys are loaded. Adds a mismatch to an `error` before
  // that, since it may be the cause.
  absl::Status explain(absl::Status error);
  // Whether etcd wrote the directory, so that it can be loaded without a key.
  bool known_plaintext() const;
  const Metadata& metadata() const { return metadata_; }
  const wal::Recovered& log() const { return log_; }
  bool has_checkpoint() const { return checkpoint_ != nullptr; }
  bool encrypted_checkpoint() const { return checkpoint_ && checkpoint_->sealed(); }
  // Whether the WAL stands in for writes that the database file has lost.
  bool rebuilds() const { return base_ != Base::kNewestCheckpoint || last_record(log_.last) > at_; }
  Index checkpoint_index() const { return at_; }
  uint64_t checkpoint_bytes() const { return checkpoint_bytes_; }
  // The last checkpoint that the WAL has recorded, up to this one.
  Index recorded() const { return last_record(at_); }
  // The approximate size of the WAL after the checkpoint.
  uint64_t bytes_after_checkpoint() const;
  // Whether the WAL is new. Entries without a hard state are the remains of a torn first write.
  bool empty() const { return log_.state == core::HardState() && at_ == Index(); }
  // Whether a restore wrote the directory, and no entry has been added since.
  bool just_restored() const {
    return log_.restored_at != Index() && log_.last == log_.restored_at;
  }
  // Set if etcd was killed while its database file was ahead of its WAL. The WAL must then restart
  // after this record, with log().state.
  const std::optional<wal::SnapshotRecord>& ahead() const { return ahead_; }

  // Delivers the checkpoint and the committed entries after it. For a sole voter, every entry on
  // disk is committed. `database` gets the file that the state is loaded from.
  absl::Status deliver(backends::LogListener& listener, LogMembers& members, Database& database);
  // For offline readers: delivers the entries after the WAL's commit index too, because the cluster
  // may have acknowledged them. REQUIRES: deliver().
  absl::Status deliver_uncommitted(backends::LogListener& listener, LogMembers& members);
  // Raft's initial state. It has the undelivered entries and, if there are peers, up to
  // `catchup_entries` earlier ones. REQUIRES: deliver().
  absl::Status restore(const LogMembers& members, uint64_t catchup_entries,
                       core::RestoredState& out) const;

  // Completes a snapshot installation that a crash interrupted. REQUIRES: deliver().
  absl::Status finish(Directory& directory);

 private:
  absl::Status read_parts(const std::string& database);
  absl::Status find_received();
  absl::Status open_checkpoint(const std::string& path);
  absl::Status check_identity();
  absl::Status check_member(const backends::Roster& roster) const;
  Index last_record(Index at_most) const;
  bool is_stamped_by_log() const;
  absl::Status check_start_of_wal(uint64_t max_replay_bytes) const;
  absl::Status check_end_of_wal();
  absl::Status check_history(const backends::Roster& roster);
  absl::Status check_anonymous_writes() const;
  void restart_after_checkpoint(const backends::Roster& roster);
  absl::Status replay(Index to, backends::LogListener& listener, LogMembers& members);
  absl::Status read_some(size_t begin, size_t end, std::vector<core::Entry>& out) const;
  size_t position(Index index) const;  // in log_.entries, of the entry after `index`

  const Directory& directory_;
  const NativeOptions& options_;
  const NativeParts& parts_;
  const LogEncryption& encryption_;
  Base base_ = Base::kNewestCheckpoint;
  bool from_peer_ = false;
  Fault fault_ = Fault::kUnknown;
  Metadata metadata_;
  std::unique_ptr<CheckpointFile> checkpoint_;  // null where there is no database file
  uint64_t checkpoint_bytes_ = 0;
  Index at_;        // the checkpoint's; 0 without one, or of an etcd that has applied nothing yet
  Index received_;  // set if the checkpoint is a received snapshot that is not renamed yet
  wal::Recovered log_;
  std::optional<wal::SnapshotRecord> ahead_;
  Index last_delivered_;
  bool delivered_ = false;  // deliver() was called
  bool changed_listener_ = false;
};

}  // namespace keelson::native
