#include "backends/sqlite/reserve.h"

#include <algorithm>
#include <cerrno>

#include "api/base/status.h"

namespace keelson::sqlite {

namespace {

constexpr int64_t kMinWorkingBytes = int64_t{1} << 20, kMaxWorkingBytes = int64_t{16} << 20;
constexpr int64_t kReserveStepBytes = int64_t{256} << 10;
constexpr int64_t kSmallBatchBytes = int64_t{64} << 10;

int64_t margin_of(const Room& room) {
  return room.working / 4;
}

int64_t file_bytes(base::FileSystem& files, const std::string& path) {
  const absl::StatusOr<base::FileInfo> info = files.stat(path);
  return info.ok() ? static_cast<int64_t>(info->size) : 0;
}

int64_t file_bytes(base::File& file) {
  return static_cast<int64_t>(file.size().value_or(0));
}

// A tiny volume must keep most of its space for data.
int64_t working_bytes(base::FileSystem& files, const std::string& path, int64_t held) {
  const absl::StatusOr<uint64_t> free = files.free_bytes(path);
  if (!free.ok() || (*free == 0 && held == 0)) return kMaxWorkingBytes;
  const int64_t usable = static_cast<int64_t>(std::min<uint64_t>(*free, INT64_MAX / 2)) + held +
                         file_bytes(files, path) + file_bytes(files, path + "-wal");
  return std::clamp(usable / 6, kMinWorkingBytes, kMaxWorkingBytes);
}

}  // namespace

bool is_exhausted(const Room& room, bool was_exhausted) {
  const int64_t needed = room.pending + room.working + (was_exhausted ? margin_of(room) : 0);
  return room.refused && room.available < needed;
}

bool has_room_for(const Room& room, int64_t batch_bytes) {
  constexpr int64_t kCopies = 3;  // in the WAL, the log and the tables
  return !room.refused || batch_bytes <= kSmallBatchBytes ||
         room.available - kCopies * batch_bytes >= room.pending + room.working / 2;
}

Reserve::Reserve(base::FileSystem& files, const std::string& database_path)
    : files_(files), path_(database_path + ".reserve") {
  if (auto file = files.open(path_, base::OpenMode::kReadWrite, 0); file.ok()) {
    file_ = *std::move(file);
    held_ = file_bytes(*file_);
  }
  room_.working = working_bytes(files, database_path, held_);
}

int64_t Reserve::held() const {
  const base::Lock lock(mutex_);
  return held_;
}

Room Reserve::room() const {
  const base::Lock lock(mutex_);
  return room_;
}

void Reserve::refill(int64_t wal_bytes, absl::FunctionRef<int64_t()> free_page_bytes) {
  base::Lock lock(mutex_);
  wal_bytes_ = wal_bytes;
  const int64_t growth = growth_;
  Room room{.pending = std::max<int64_t>(growth, 0) + wal_bytes, .working = room_.working};
  const int64_t margin = margin_of(room), target = room.pending + room.working + margin;
  // The target moves with every write, and the file should not.
  if (held_ < target) {
    const int code = base::errno_of(grow(target + margin));
    room.refused = held_ < target && (code == ENOSPC || code == EDQUOT);
  } else if (growth >= 0 && held_ > target + room.working + margin) {
    shrink(target + room.working);
  }
  room.available = held_;
  lock.unlock();
  if (room.refused) room.available += free_page_bytes();
  lock.lock();
  room_ = room;
  exhausted_ = is_exhausted(room, exhausted_);
}

absl::Status Reserve::grow(int64_t target) {
  if (file_ == nullptr) {
    KEELSON_ASSIGN_OR_RETURN(file_, files_.open(path_, base::OpenMode::kCreateNew, 0600));
  }
  absl::Status error = file_->allocate(static_cast<uint64_t>(target));
  held_ = file_bytes(*file_);
  if (error.ok()) return error;
  // That may be all or nothing, and a part helps too.
  const std::string zeros(kReserveStepBytes, '\0');
  do {
    error = file_->write_at(static_cast<uint64_t>(held_), zeros);
    held_ = error.ok() ? held_ + kReserveStepBytes : file_bytes(*file_);
  } while (error.ok() && held_ < target);
  return error;
}

bool Reserve::shrink(int64_t target) {
  if (!file_->truncate(static_cast<uint64_t>(target)).ok()) return false;
  held_ = target;
  return true;
}

void Reserve::spend(bool for_wal, absl::FunctionRef<bool()> retry) {
  const base::Lock lock(mutex_);
  const int64_t kept = for_wal ? wal_bytes_ : 0;
  while (held_ > kept && shrink(std::max(held_ - kReserveStepBytes, kept)) && !retry()) {
  }
}

bool Reserve::lacks(int64_t bytes) const {
  const absl::StatusOr<uint64_t> free = files_.free_bytes(path_);
  if (!free.ok()) return false;
  return *free == 0 ? room().refused : *free < static_cast<uint64_t>(bytes);
}

}  // namespace keelson::sqlite
