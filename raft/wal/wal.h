// The write-ahead log while it is written: appends, syncs, cuts segments, releases old ones.
//
// One thread at a time, but for prepare_spare() and remove_released(), which any one other
// thread may call at the same time. A write or sync that fails leaves the file in an unknown state:
// the caller must end the process. Only a failed reserve() changes nothing: what was to be written
// is surely not there.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "api/base/file.h"
#include "api/base/metrics.h"
#include "raft/core/types.h"
#include "raft/wal/recovery.h"
#include "raft/wal/zero_ahead.h"

namespace keelson::wal {

struct WalOptions {
  std::string dir;  // without a slash at its end
  uint64_t segment_bytes = 64'000'000;
  size_t min_segments = 5;       // kept on release, for tools and slow followers; at least 1
  bool unsafe_no_fsync = false;  // sync() makes nothing durable
};

// An open segment under etcd's lock.
struct HeldSegment {
  SegmentName name;
  std::unique_ptr<base::File> file;  // null once Wal::release() has closed it
  uint64_t bytes = 0;                // its size, once it is complete
};

class Wal {
 public:
  // Whether there is a log in `dir`, by etcd's rule: any file whose name ends in .wal.
  static absl::Status exists(base::FileSystem& files, const std::string& dir, bool& out);
  // Builds a log with the first records: either the whole log is there after a crash, or none. As
  // etcd it builds in `dir`.tmp and renames that into place; where `dir` is there already, which
  // may be a mount, in it. REQUIRES: no log in `dir`, and the folder above it is there.
  static absl::Status create(base::FileSystem& files, const WalOptions& options,
                             const std::string& metadata);
  // Locks every segment in `options.dir`, ascending, before anything is read: a repair must not
  // touch the log of a running server. EWOULDBLOCK when another process has it. Nothing is changed;
  // to be read only, a log may lie where nothing can be written.
  enum class Use : uint8_t { kWrite, kRead };
  static absl::Status lock(base::FileSystem& files, const WalOptions& options, Use use,
                           std::vector<HeldSegment>& out);
  // Opens for appending behind what was recovered: removes segments without a name, cuts a torn
  // tail, zeroes everything behind the last good record, and syncs, so that all that was read is
  // durable. `held` is what lock() gave.
  static absl::Status open(base::FileSystem& files, const WalOptions& options,
                           const Recovered& recovered, std::vector<HeldSegment> held,
                           std::unique_ptr<Wal>& out);

  // Makes room for `bytes` more on the disk. An error (a full disk) leaves the log as it was.
  absl::Status reserve(uint64_t bytes);
  uint64_t room() const { return reserved_ - std::min(reserved_, offset_); }  // already reserved
  // So much of room() is kept through a change of segments and trim_tail().
  void keep_room(uint64_t bytes) { kept_room_ = bytes; }
  uint64_t kept_room() const { return kept_room_; }
  // On a full disk: goes on in the spare, if there is one and `bytes` fit into it; `used` tells. An
  // error is as final as one of sync(). REQUIRES: everything appended was synced.
  absl::Status use_spare(uint64_t bytes, bool& used);
  // Appends the entries, then the state if it changed, in one write.
  absl::Status append(std::span<const core::Entry> entries, const core::HardState& state);
  // Appends the last state once more, so that the next sync has to reach the disk.
  absl::Status repeat_state();
  // Appends a snapshot record. REQUIRES: a state with commit >= its index was appended before.
  absl::Status append_snapshot(const SnapshotRecord& record);
  // The state machine has got a state from elsewhere: the log goes on behind it, and what it holds
  // counts no more. REQUIRES: state.commit >= record.index.
  absl::Status restart_behind(const SnapshotRecord& record, const core::HardState& state);
  // Everything appended is durable on return. Cuts to a new segment when this one is full.
  absl::Status sync();
  // The same before this one is full, if the disk has room. REQUIRES: everything appended was
  // synced.
  absl::Status begin_segment() { return cut(); }
  // The index after the last entry written, and the first index of the current segment.
  Index next_index() const { return last_index_.next(); }
  Index segment_start() const { return held_.back().name.first; }

  // Gives up the segments that hold only entries below `index`, keeping `min_segments`, or one when
  // `all` of them have to go. They stay in the directory until remove_released(); those that a
  // crash leaves are given up again later.
  // Returns whether it gave up any.
  bool release(Index index, bool all = false);
  // The size of the segments that release() would give up.
  uint64_t releasable_bytes(Index index, bool all) const;
  // Reserves the next segment ahead of its need, so that a cut costs little. Nothing to do when
  // there is one. Any thread, one at a time.
  absl::Status prepare_spare();
  // Frees the space of the spare. The thread of prepare_spare().
  void drop_spare();
  // Frees the unused space of the current segment, but for that of a segment on a tight disk.
  void trim_tail();
  // Drops the segment that was finished last from the page cache. It is rarely read again, and its
  // pages serve the next one, or the database file. Takes milliseconds. Any thread.
  void uncache_finished();
  // Removes the oldest segment that was given up; `more` tells whether to go on with the next
  // (after an error: with a later release). Freeing one costs about 10 ms, which the log thread
  // must not spend. Any thread, one at a time.
  absl::Status remove_released(bool& more);
  // While the disk is tight, segments are an eighth of their size, and no more than one is kept on
  // release, unless `min_segments` keeps all. Any thread.
  void set_tight(bool tight) { tight_.store(tight, std::memory_order_relaxed); }
  uint64_t segment_bytes() const;  // of new segments; any thread
  // The first entry that any segment in the directory may hold. Any thread.
  Index oldest() const { return Index(oldest_); }
  // The running checksum at the last record that is synced. Any thread.
  uint32_t synced_crc() const { return synced_crc_; }

  uint64_t bytes_written() const { return bytes_written_; }

 private:
  Wal(base::FileSystem& files, WalOptions options) : files_(files), options_(std::move(options)) {}
  std::string path(const std::string& name) const { return options_.dir + "/" + name; }
  size_t releasable(Index index, bool all) const;
  absl::Status cut();
  absl::Status take_spare(std::unique_ptr<base::File>& file, std::string& spare_path);
  absl::Status write_buffer();
  absl::Status zero_ahead();

  base::FileSystem& files_;
  const WalOptions options_;
  std::vector<HeldSegment> held_;  // ascending; the last one is written
  std::string metadata_;
  core::HardState state_;
  Index last_index_;
  uint32_t crc_ = 0;
  uint64_t offset_ = 0;
  uint64_t cut_at_ = 0;    // after a cut that found no room: the offset of the next attempt
  uint64_t reserved_ = 0;  // bytes of the last segment that surely have room on the disk
  uint64_t kept_room_ = 0;
  uint64_t bytes_written_ = 0;
  std::string buffer_;
  ZeroAhead zero_ahead_;

  int spare_count_ = 0;  // of prepare_spare()
  std::atomic<uint64_t> oldest_{0};
  std::atomic<uint32_t> synced_crc_{0};
  std::atomic<bool> tight_{false};
  std::mutex side_mutex_;              // guards what follows, shared with the other thread
  std::unique_ptr<base::File> spare_;  // at spare_path_
  std::string spare_path_;
  uint64_t spare_bytes_ = 0;
  std::string finished_path_;         // for uncache_finished()
  std::deque<HeldSegment> released_;  // ascending
  Index oldest_held_;                 // of held_, when something was released last
};

}  // namespace keelson::wal
