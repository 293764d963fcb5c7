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
#include "api/base/status.h"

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

  absl::Status check() const {
    const absl::StatusOr<uint64_t> free = files.free_bytes(folder);
    if (!free.ok() || *free >= bytes) return absl::OkStatus();
    return base::io_error(ENOSPC, folder + " needs " + std::to_string(bytes >> 20) +
                                      " MiB free for the database file and the write-ahead log");
  }
};

// Forwards to `file`, and times the syncs if it has a `clock`. Both outlive it. One thread.
class PacedFile final : public base::File {
 public:
  PacedFile(base::File& file, uint64_t sync_every, std::optional<RoomToLeave> room = {},
            const base::Clock* clock = nullptr)
      : file_(file), sync_every_(sync_every), room_(std::move(room)), clock_(clock) {}

  // Syncs after every `bytes`, even within one write. None: after `sync_every`, between writes.
  void set_piece_bytes(std::optional<uint64_t> bytes) { piece_bytes_ = bytes; }
  // Syncs unless nothing was written since the last sync.
  absl::Status sync_written() { return dirty_ == 0 ? absl::OkStatus() : sync_data(); }

  // The duration of the slowest sync so far; zero without a clock.
  base::Duration longest_sync() const { return longest_sync_; }
  bool sync_failed() const { return sync_failed_; }

  absl::Status read_at(uint64_t offset, size_t size, std::string& out) override {
    return file_.read_at(offset, size, out);
  }
  absl::Status write_at(uint64_t offset, std::string_view bytes) override {
    for (uint64_t at = 0; at < bytes.size();) {
      const std::string_view part = bytes.substr(at, piece_bytes_.value_or(bytes.size()));
      KEELSON_RETURN_IF_ERROR(file_.write_at(offset + at, part));
      at += part.size();
      dirty_ += part.size();
      if (dirty_ >= piece_bytes_.value_or(sync_every_)) KEELSON_RETURN_IF_ERROR(sync_data());
    }
    if ((unchecked_ += bytes.size()) < sync_every_) return absl::OkStatus();
    unchecked_ = 0;
    // Overwriting free pages takes no room.
    const absl::StatusOr<uint64_t> size = file_.size();
    const bool grows = !size.ok() || *size <= offset + bytes.size();
    return room_ && grows ? room_->check() : absl::OkStatus();
  }
  absl::Status sync_data() override { return sync(&base::File::sync_data); }
  absl::Status sync_all() override { return sync(&base::File::sync_all); }
  void forget_cached() override { file_.forget_cached(); }
  absl::Status truncate(uint64_t size) override { return file_.truncate(size); }
  absl::Status allocate(uint64_t size) override { return file_.allocate(size); }
  absl::StatusOr<uint64_t> size() override { return file_.size(); }
  absl::StatusOr<uint64_t> names() override { return file_.names(); }
  absl::Status lock(base::LockKind kind) override { return file_.lock(kind); }

 private:
  absl::Status sync(absl::Status (base::File::*method)()) {
    dirty_ = 0;
    const base::MonotonicTime started = clock_ == nullptr ? base::MonotonicTime() : clock_->now();
    absl::Status error = (file_.*method)();
    if (clock_ != nullptr) longest_sync_ = std::max(longest_sync_, clock_->now() - started);
    sync_failed_ = sync_failed_ || !error.ok();
    return error;
  }

  base::File& file_;
  const uint64_t sync_every_;
  const std::optional<RoomToLeave> room_;
  const base::Clock* const clock_;
  std::optional<uint64_t> piece_bytes_;
  uint64_t dirty_ = 0, unchecked_ = 0;
  base::Duration longest_sync_{};
  bool sync_failed_ = false;
};

}  // namespace keelson::native
