// The one place that knows how much of a member's disk is free, and what is promised of that.
//
// It keeps enough to get out of NOSPACE: room for the checkpoint of what the WAL has, and a reserve
// (disk_level.h). A write takes its size twice, in the WAL and in the database file. It counts from
// the moment that it is proposed, in one of three ways:
//
//   proposed  It waits for Raft. Its node::Proposal holds a reservation.
//   queued    It waits for the WAL. Its round (wal_rounds.h) holds a reservation.
//   written   It is in the WAL. measure() finds it there, and adds what the database file lacks.
//
// The next stage begins before the previous one ends, so no write is ever uncounted. A reservation
// releases itself, whatever becomes of the write.
//
// These figures are a forecast, by which the member acts early. Whether an entry fits is decided
// by allocating its space in the WAL, and a refusal there suspends the member (node::Admission).
//
// Invariants, checked:
//
//   L1  The reservations add up: none outlives the ledger (base::ByteAccount), and the queued
//       bytes are those of the WAL's rounds (W5 in wal_rounds.h).
//   L2  The unsaved bytes, which the database file lacks, are a part of the written bytes.
//
// Thread-safe, with one thread for measure(). Sizes are in bytes.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>

#include "absl/status/status.h"
#include "api/base/byte_account.h"
#include "api/base/mutex.h"
#include "backends/native/database/paced_file.h"
#include "backends/native/space/disk_level.h"
#include "backends/native/startup/directory.h"

namespace keelson::native {

class DiskLedger {
 public:
  // The database file, as of its last change.
  struct File {
    Index saved;
    uint64_t reusable = 0;  // its free pages
    uint64_t rows = 0;
    bool cannot_grow = false;  // the last checkpoint found no room, whatever the figures say
    bool grew = false;  // in the last checkpoint, so its free pages are too scattered for values
  };

  // All outlive it.
  DiskLedger(base::FileSystem& files, const Directory& directory, const NativeOptions& options);

  // --- Writes ---

  base::ByteAccount& proposed() { return proposed_; }
  base::ByteAccount& queued() { return queued_; }
  // The WAL has grown, and ends with entry `last`.
  void add_written(uint64_t bytes, Index last);
  uint64_t wal_bytes() const { return wal_bytes_; }  // the sum of those
  // The part of that which a database file at `saved` lacks. `saved` never decreases.
  uint64_t unsaved(Index saved);
  // Asks the file systems what is free. May block.
  void measure(const File& file);

  // --- What is left. These do not block. ---

  // What further writes may take; negative once the reserve is in use.
  int64_t left() const;
  DiskLevel level() const;
  // Whether this member would outlast a peer that runs out of space now. That is no level, because
  // free pages do not count: a disk may be short and still have spare room.
  bool has_spare_room() const { return left() >= 2 * scale_.reserve(); }
  const DiskScale& scale() const { return scale_; }

  // --- Other uses of the disk. These ask the file system, and may block. ---

  // ENOSPC unless a new database file with `rows_bytes` of rows is worth trying.
  absl::Status check_room_for_copy(uint64_t rows_bytes) const;
  // What such a file has to leave to the WAL as it grows; none if that is on another disk.
  std::optional<RoomToLeave> room_to_leave() const;
  // Whether old segments may stay for a follower that is behind.
  bool has_room_for_retention() const;

 private:
  // A part of the WAL.
  struct Span {
    uint64_t bytes = 0;
    Index last;
  };

  int64_t free_bytes(const std::string& folder) const;

  base::FileSystem& files_;
  const Directory& directory_;
  const DiskScale scale_;

  base::ByteAccount proposed_;
  base::ByteAccount queued_;
  std::atomic<uint64_t> wal_bytes_{0};
  // By measure(): left() as it would be if nothing had ever been written or reserved.
  std::atomic<int64_t> measured_{base::FileSystem::kUnlimitedBytes};
  std::atomic<int64_t> reusable_{0};

  base::Mutex mutex_;
  std::deque<Span> unsaved_ ABSL_GUARDED_BY(mutex_);
  uint64_t unsaved_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // their sum
};

}  // namespace keelson::native
