#include "backends/native/database/disk_budget.h"

namespace keelson::native {

using backends::DiskSpace;

namespace {
// Of a tombstone with a key as long as Kubernetes has them.
constexpr uint64_t kTombstoneBytes = 128;
constexpr uint64_t kSpansPerSegment = 128;

int64_t free_bytes(base::FileSystem& files, const std::string& path) {
  constexpr uint64_t kUnlimited = base::FileSystem::kUnlimitedBytes;
  const uint64_t bytes = files.free_bytes(path).value_or(kUnlimited);
  return static_cast<int64_t>(std::min(bytes, kUnlimited));
}
}  // namespace

void DiskBudget::add_written(uint64_t bytes, Index last) {
  const base::Lock lock(mutex_);
  if (unsaved_.empty() || unsaved_.back().bytes > options_.segment_bytes / kSpansPerSegment)
    unsaved_.emplace_back();
  unsaved_.back() = {unsaved_.back().bytes + bytes, last};
  unsaved_bytes_ += bytes;
  wal_bytes_ += bytes;
}

// By index, since a checkpoint lacks the entries that were written but not yet applied.
uint64_t DiskBudget::unsaved(Index saved) {
  const base::Lock lock(mutex_);
  for (; !unsaved_.empty() && unsaved_.front().last <= saved; unsaved_.pop_front())
    unsaved_bytes_ -= unsaved_.front().bytes;
  return unsaved_bytes_;
}

// The WAL's file system may be the same or another. Free pages are of no use to the WAL.
void DiskBudget::measure(const File& file) {
  const auto written = static_cast<int64_t>(wal_bytes_);
  const uint64_t values = unsaved(file.saved), wanted = values + file.rows * kTombstoneBytes;
  const uint64_t reused = std::min(file.grew ? wanted - values : wanted, file.reusable);
  const auto growth = static_cast<int64_t>(wanted - reused);
  const int64_t for_file = file.cannot_grow ? 0 : free_bytes(files_, directory_.snapshots());
  const int64_t free = std::min(free_bytes(files_, directory_.log()), for_file - growth);
  reusable_ = file.grew ? 0 : file.reusable - reused;
  limit_ = free - reserve() + 2 * written;
}

DiskSpace DiskBudget::space() const {
  const int64_t room = left();
  if (room < 0) return DiskSpace::kExhausted;
  return room < reserve() / 2 ? DiskSpace::kLow : DiskSpace::kEnough;
}

DiskBudget::State DiskBudget::state() const {
  const auto room = static_cast<uint64_t>(std::max<int64_t>(left(), 0));
  const bool low = space() != DiskSpace::kEnough;
  return {.room = room, .low = low, .short_of_space = low || room + reusable_ < margin()};
}

}  // namespace keelson::native
