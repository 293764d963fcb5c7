// The first stage of a recovery (see recovery.h): reads the checkpoint and the WAL of a data
// directory that Keelson or etcd wrote, and checks that they belong together. It changes nothing.
//
// Blocks; on the starting thread. DataLoss means corrupt or missing data; FailedPrecondition means
// intact files that this member must not use.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/contract/log.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/startup/directory.h"
#include "backends/native/startup/member_id.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// All outlive the recovery.
struct RecoveryParts {
  const Directory& directory;
  const NativeOptions& options;
  const NativeParts& system;
  const LogEncryption& encryption;
};

// Which copy of the state a recovery tries.
struct RecoveryPlan {
  // What the WAL is replayed on. For the last, it must have every entry since the cluster began.
  enum class Base : uint8_t { kNewestCheckpoint, kOlderCheckpoint, kNothing };

  Base base = Base::kNewestCheckpoint;
  // The database file has just come from a peer, so Raft's index and term prove its history.
  // REQUIRES: kNewestCheckpoint.
  bool from_peer = false;
  // The largest WAL that may replace the whole database file.
  uint64_t max_replay_bytes = UINT64_MAX;
};

// What a caller needs, besides the error, to decide whether another plan can succeed. The stages
// that take it fill it in.
struct RecoveryReport {
  // What an error of StoredState::read() is due to, if that is known.
  enum class Fault : uint8_t { kUnknown, kWal, kCheckpointTooOld, kPartialCopy };

  Fault fault = Fault::kUnknown;
  // The listener has got a checkpoint or entries, which cannot be taken back.
  bool changed_listener = false;
};

// A checkpoint, or none, and a WAL that continues it. Guarantees:
//
//   1. The WAL names its member, and a checkpoint that lists any members knows that one.
//   2. The WAL has every entry from the one after the checkpoint to log().last, without a gap.
//   3. Neither the checkpoint nor the commit index is beyond log().last.
//   4. Where both have the checkpoint's entry, they agree on its term.
//
// The checksum of the checkpoint's pages is not verified yet; see explain().
class StoredState {
 public:
  // REQUIRES: the directory is locked.
  static absl::StatusOr<StoredState> read(const RecoveryParts& parts, const RecoveryPlan& plan,
                                          RecoveryReport& report);

  const Metadata& metadata() const { return metadata_; }
  const wal::Recovered& log() const { return log_; }
  bool from_peer() const { return plan_.from_peer; }
  bool has_checkpoint() const { return checkpoint_ != nullptr; }
  bool encrypted_checkpoint() const { return has_checkpoint() && checkpoint_->sealed(); }
  // 0 without a checkpoint, or with one of an etcd that has applied nothing yet.
  Index checkpoint_index() const { return checkpoint_index_; }
  uint64_t checkpoint_bytes() const { return checkpoint_bytes_; }
  // The last checkpoint that the WAL has recorded, up to this one.
  Index recorded() const { return last_record(checkpoint_index_); }
  // The approximate size of the WAL after the checkpoint.
  uint64_t bytes_after_checkpoint() const;
  // Whether etcd wrote the directory, so that it can be loaded without a key.
  bool known_plaintext() const;
  // Whether the WAL stands in for writes that the database file has lost.
  bool rebuilds() const;
  // Whether the WAL is new. Entries without a hard state are the remains of a torn first write.
  bool empty() const;
  // Whether a restore wrote the directory, and no entry has been added since.
  bool just_restored() const;
  // Set if etcd was killed while its database file was ahead of its WAL. The WAL must then restart
  // after this record, with log().state.
  const std::optional<wal::SnapshotRecord>& ahead() const { return ahead_; }

  // FailedPrecondition, with advice, if `roster` has this member among the removed ones.
  absl::Status check_not_removed(const backends::Roster& roster) const;
  // Verifies the checkpoint's checksum, which otherwise happens only at delivery, and adds a
  // mismatch to `error`, since it may be the cause. For a caller's own errors before delivery; the
  // stages do it for theirs.
  absl::Status explain(absl::Status error) const;

 private:
  friend class CheckedState;
  friend class DeliveredState;
  friend class FinishedState;

  StoredState(const RecoveryParts& parts, const RecoveryPlan& plan) : parts_(parts), plan_(plan) {}

  // The steps of read().
  absl::Status read_and_check(RecoveryReport& report);
  absl::Status read_files(RecoveryReport& report);
  absl::Status open_checkpoint(const std::string& path, bbolt::Reader::State state);
  absl::Status read_wal(RecoveryReport& report);
  std::optional<Index> find_received() const;
  absl::Status read_metadata();
  absl::Status check_member(const backends::Roster& roster) const;
  absl::Status check_end_of_wal(RecoveryReport& report) const;
  absl::Status check_start_of_wal(RecoveryReport& report) const;
  std::optional<std::string> obstacle_to_replay() const;
  bool is_of_unproven_origin() const;
  absl::Status check_history(const backends::Roster& roster, RecoveryReport& report);
  absl::Status check_term_at_checkpoint() const;
  void restart_after_checkpoint(const backends::Roster& roster);

  // The last snapshot record of the WAL, up to `at_most`; 0 if there is none.
  Index last_record(Index at_most) const;
  // In log().entries, the position of the entry after `index`.
  size_t position_after(Index index) const;
  // Appends the entries at the positions [begin, end), decrypted. They share one buffer.
  absl::Status read_entries(size_t begin, size_t end, std::vector<core::Entry>& out) const;

  RecoveryParts parts_;
  RecoveryPlan plan_;
  Metadata metadata_;
  std::unique_ptr<CheckpointFile> checkpoint_;  // null where no database file is used
  Index checkpoint_index_;
  uint64_t checkpoint_bytes_ = 0;
  std::optional<Index> received_;  // if the checkpoint is a received snapshot, not renamed yet
  wal::Recovered log_;
  std::optional<wal::SnapshotRecord> ahead_;
};

}  // namespace keelson::native
