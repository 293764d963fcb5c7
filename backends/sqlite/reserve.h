// Holds the disk space that it takes to get out of a full volume, as the file FILE.reserve: room to
// log deletes, to save their tombstones, and to copy the WAL. SQLite gets it a step at a time, when
// the file system refuses a write, so another program that fills the volume cannot take it.
//
// Only such a refusal counts as a full volume. The reported free space may be missing, or leave out
// blocks that this user can have. Sizes are in bytes.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "api/base/file.h"
#include "api/base/mutex.h"

namespace keelson::sqlite {

struct Room {
  bool refused = false;   // the file system has no space to complete the reserve
  int64_t available = 0;  // in the reserve, and in the database's free pages
  int64_t pending = 0;    // what the accepted writes and a delete of everything will still take
  int64_t working = 0;    // for the WAL and the log meanwhile
};
// Whether only the room to recover is left. Leaving that state takes a margin. Pure.
bool is_exhausted(const Room& room, bool was_exhausted);
// Whether a batch may be logged. Many large ones may be queued when the alarm comes, while a delete
// is small. Pure.
bool has_room_for(const Room& room, int64_t batch_bytes);

// Thread-safe.
class Reserve {
 public:
  // Takes over the space that an earlier process has reserved. `files` outlives it.
  Reserve(base::FileSystem& files, const std::string& database_path);

  // As sql::Database::expect_growth().
  void expect_growth(int64_t bytes) { growth_ = bytes; }
  // Resizes the file and judges the room. Call it after each write transaction.
  void refill(int64_t wal_bytes, absl::FunctionRef<int64_t()> free_page_bytes);
  // After a write has failed for lack of space: frees some until `retry` returns true, or none is
  // left. A write to the WAL leaves what it takes to copy the WAL, or that could never be emptied.
  void spend(bool for_wal, absl::FunctionRef<bool()> retry);
  // Whether the file system reports that it has less than this outside the reserve.
  bool lacks(int64_t bytes) const;

  int64_t held() const;
  // As of the last refill().
  Room room() const;
  bool exhausted() const { return exhausted_; }

 private:
  absl::Status grow(int64_t target) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool shrink(int64_t target) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  base::FileSystem& files_;
  const std::string path_;
  std::atomic<int64_t> growth_{-1};  // -1: not known yet
  std::atomic<bool> exhausted_{false};
  mutable base::Mutex mutex_;
  std::unique_ptr<base::File> file_ ABSL_GUARDED_BY(mutex_);
  int64_t held_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t wal_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  Room room_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::sqlite
