// Keeps enough of the disk to get out of NOSPACE: room for the checkpoint of what the WAL has, for
// the log entries and tombstones of a delete, and for the steps that then reclaim the space.
//
// A write takes its size twice, in the WAL and in the database file. It counts from the moment that
// it is proposed. Thread-safe, with one thread for measure(). Sizes are in bytes.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>

#include "api/base/mutex.h"
#include "backends/contract/storage.h"
#include "backends/native/startup/directory.h"

namespace keelson::native {

class DiskBudget {
 public:
  struct File {
    Index saved;
    uint64_t reusable = 0;  // its free pages
    uint64_t rows = 0;
    bool cannot_grow = false;  // the last checkpoint found no room, whatever the figures say
    bool grew = false;  // in the last checkpoint, so its free pages are too scattered for values
  };
  struct State {
    uint64_t room = 0;            // for further writes
    bool low = false;             // NOSPACE is near, or raised
    bool short_of_space = false;  // see backends::Storage
  };

  // All outlive it.
  DiskBudget(base::FileSystem& files, const Directory& directory, const NativeOptions& options)
      : files_(files), directory_(directory), options_(options) {}

  // Entries are on their way to the WAL; negative once they have moved on.
  void add_queued(int64_t bytes) { queued_.fetch_add(bytes, std::memory_order_relaxed); }
  // The WAL has grown, and ends with entry `last`.
  void add_written(uint64_t bytes, Index last);
  uint64_t wal_bytes() const { return wal_bytes_; }  // the sum of those
  // The part of that which a database file at `saved` lacks.
  uint64_t unsaved(Index saved);
  void measure(const File& file);

  // What further writes may take; negative once the reserve is in use.
  int64_t left() const {
    return limit_.load(std::memory_order_relaxed) -
           2 * (static_cast<int64_t>(wal_bytes_) + queued_.load(std::memory_order_relaxed));
  }
  backends::DiskSpace space() const;
  State state() const;
  // Whether the WAL should take as little space as it can. A full segment takes its successor's
  // space at once.
  bool tight() const { return left() < 3 * static_cast<int64_t>(options_.segment_bytes); }
  // Whether this member will outlast one that runs out of space now.
  bool has_spare_room() const { return left() >= 2 * reserve(); }
  // With less room and free pages than this, the disk is short of space.
  uint64_t margin() const { return std::max(options_.segment_bytes, options_.file_slack_bytes); }

 private:
  // A part of the WAL.
  struct Span {
    uint64_t bytes = 0;
    Index last;
  };

  int64_t reserve() const { return static_cast<int64_t>(options_.segment_bytes / 8 * 3); }

  base::FileSystem& files_;
  const Directory& directory_;
  const NativeOptions& options_;
  std::atomic<int64_t> limit_{base::FileSystem::kUnlimitedBytes};
  std::atomic<uint64_t> wal_bytes_{0}, reusable_{0};
  std::atomic<int64_t> queued_{0};
  base::Mutex mutex_;
  std::deque<Span> unsaved_ ABSL_GUARDED_BY(mutex_);
  uint64_t unsaved_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // their sum
};

}  // namespace keelson::native
