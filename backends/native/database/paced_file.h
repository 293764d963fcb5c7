// A file whose dirty bytes stay few, and which leaves the disk some room: it is synced after every
// so many bytes written, and then the room is looked at.
//
// One flush of a whole checkpoint would stand in front of the log's own syncs for as long as it
// takes; many small ones let them through. And the log is not to wait on a full disk for a
// checkpoint that will fail anyway.
#pragma once

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string>
#include <utility>

#include "api/base/clock.h"
#include "api/base/file.h"

namespace keelson::native {

// How often database files are synced while they are written, and what they leave of the disk, for
// the log needs it.
inline constexpr uint64_t kSyncEvery = uint64_t{8} << 20;
inline constexpr uint64_t kRoomToLeave = uint64_t{16} << 20;

// What the file leaves of the disk that `folder` is on; less is ENOSPC.
struct RoomToLeave {
  base::FileSystem& files;
  std::string folder;
  uint64_t bytes;

  base::IoError check() const {
    uint64_t free = 0;
    if (!files.free_bytes(folder, free).ok() || free >= bytes) return {};
    return {ENOSPC, folder + " needs " + std::to_string(bytes >> 20) +
                        " MiB free for the database file and the write-ahead log"};
  }
};

// Forwards to `file`, and times the syncs if it has a `clock`. Both outlive it. One thread.
class PacedFile final : public base::File {
 public:
  PacedFile(base::File& file, uint64_t sync_every, std::optional<RoomToLeave> room = {},
            const base::Clock* clock = nullptr)
      : file_(file), sync_every_(sync_every), room_(std::move(room)), clock_(clock) {}

  // The duration of the slowest sync so far; zero without a clock.
  base::Duration longest_sync() const { return longest_sync_; }
  bool sync_failed() const { return sync_failed_; }

  base::IoError read_at(uint64_t offset, size_t size, std::string& out) override {
    return file_.read_at(offset, size, out);
  }
  base::IoError write_at(uint64_t offset, std::string_view bytes) override {
    if (base::IoError error = file_.write_at(offset, bytes); !error.ok()) return error;
    dirty_ += bytes.size();
    if (dirty_ < sync_every_) return {};
    base::IoError error = sync_data();
    // Overwriting free pages takes no room.
    uint64_t size = 0;
    const bool grows = !file_.size(size).ok() || size <= offset + bytes.size();
    return error.ok() && room_ && grows ? room_->check() : error;
  }
  base::IoError sync_data() override { return sync(&base::File::sync_data); }
  base::IoError sync_all() override { return sync(&base::File::sync_all); }
  void forget_cached() override { file_.forget_cached(); }
  base::IoError truncate(uint64_t size) override { return file_.truncate(size); }
  base::IoError allocate(uint64_t size) override { return file_.allocate(size); }
  base::IoError size(uint64_t& out) override { return file_.size(out); }
  base::IoError names(uint64_t& out) override { return file_.names(out); }
  base::IoError lock_ofd() override { return file_.lock_ofd(); }
  base::IoError lock_flock() override { return file_.lock_flock(); }

 private:
  base::IoError sync(base::IoError (base::File::*method)()) {
    dirty_ = 0;
    const base::MonotonicTime started = clock_ == nullptr ? base::MonotonicTime() : clock_->now();
    base::IoError error = (file_.*method)();
    if (clock_ != nullptr) longest_sync_ = std::max(longest_sync_, clock_->now() - started);
    sync_failed_ = sync_failed_ || !error.ok();
    return error;
  }

  base::File& file_;
  const uint64_t sync_every_;
  const std::optional<RoomToLeave> room_;
  const base::Clock* const clock_;
  uint64_t dirty_ = 0;
  base::Duration longest_sync_{};
  bool sync_failed_ = false;
};

}  // namespace keelson::native
