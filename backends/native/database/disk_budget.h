// Keeps enough of the disk to get out of NOSPACE: room for the log entries and tombstones of a
// delete, and for the steps that then reclaim the space.
//
// measure() and the plain getters are for one thread; the others are thread-safe.
// Sizes are in bytes.
#pragma once

#include <atomic>
#include <cstdint>

#include "backends/contract/log.h"
#include "backends/native/startup/directory.h"

namespace keelson::native {

class DiskBudget {
 public:
  struct Use {
    uint64_t wal_bytes = 0;  // written so far, from any fixed point
    uint64_t unsaved = 0;    // the part of that which the database file lacks
    uint64_t reusable = 0;   // free pages of the database file
    uint64_t rows = 0;       // in the database file
  };

  // Both outlive it.
  DiskBudget(base::FileSystem& files, const Directory& directory, uint64_t segment_bytes)
      : files_(files), directory_(directory), segment_bytes_(segment_bytes) {}

  void measure(const Use& use);
  // What further writes may take, as of measure().
  uint64_t room() const { return room_; }
  // Whether the WAL should take as little space as it can.
  bool tight() const { return tight_; }

  // These assume that the writes since measure() take their size twice, in the WAL and in the file.
  backends::DiskSpace space(uint64_t wal_bytes) const;
  // What further writes may take; negative once the reserve is in use.
  int64_t left(uint64_t wal_bytes) const {
    return limit_.load(std::memory_order_relaxed) - 2 * static_cast<int64_t>(wal_bytes);
  }
  // Whether this member will outlast one that runs out of space now.
  bool has_spare_room(uint64_t wal_bytes) const { return left(wal_bytes) >= 2 * reserve(); }

 private:
  int64_t reserve() const { return static_cast<int64_t>(segment_bytes_ / 8 * 3); }

  base::FileSystem& files_;
  const Directory& directory_;
  const uint64_t segment_bytes_;
  uint64_t room_ = UINT64_MAX;
  bool tight_ = false;
  std::atomic<int64_t> limit_{INT64_MAX};
};

}  // namespace keelson::native
