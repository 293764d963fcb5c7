#include "backends/native/space/disk_ledger.h"

#include <algorithm>
#include <string>

#include "api/base/check.h"

namespace keelson::native {

namespace {
// Once in the WAL, and once in the database file.
constexpr int64_t kCopiesOfAWrite = 2;
// Of a tombstone with a key as long as Kubernetes has them.
constexpr uint64_t kTombstoneBytes = 128;
constexpr uint64_t kSpansPerSegment = 128;
constexpr int64_t kFreeSegmentsForRetention = 4;
}  // namespace

DiskLedger::DiskLedger(base::FileSystem& files, const Directory& directory,
                       const NativeOptions& options)
    : files_(files),
      directory_(directory),
      scale_{static_cast<int64_t>(options.segment_bytes),
             static_cast<int64_t>(options.file_slack_bytes)} {}

// A file system that cannot tell sets no limit.
int64_t DiskLedger::free_bytes(const std::string& folder) const {
  constexpr uint64_t kUnlimited = base::FileSystem::kUnlimitedBytes;
  return static_cast<int64_t>(std::min(files_.free_bytes(folder).value_or(kUnlimited), kUnlimited));
}

// --- Writes ---

void DiskLedger::add_written(uint64_t bytes, Index last) {
  const uint64_t span_bytes = static_cast<uint64_t>(scale_.segment) / kSpansPerSegment;
  const base::Lock lock(mutex_);
  if (unsaved_.empty() || unsaved_.back().bytes > span_bytes) unsaved_.emplace_back();
  unsaved_.back().bytes += bytes;
  unsaved_.back().last = last;
  unsaved_bytes_ += bytes;
  wal_bytes_ += bytes;
}

// By index, since a checkpoint lacks the entries that were written but not yet applied.
uint64_t DiskLedger::unsaved(Index saved) {
  const base::Lock lock(mutex_);
  while (!unsaved_.empty() && unsaved_.front().last <= saved) {
    unsaved_bytes_ -= unsaved_.front().bytes;
    unsaved_.pop_front();
  }
  KEELSON_CHECK(unsaved_bytes_ <= wal_bytes_, "L2: only what was written can be unsaved");
  if (unsaved_.empty()) KEELSON_CHECK(unsaved_bytes_ == 0, "L2: the spans add up");
  return unsaved_bytes_;
}

void DiskLedger::measure(const File& file) {
  // First, so that a write during this call counts twice and not never.
  const auto written = static_cast<int64_t>(wal_bytes_);

  // The file must be able to take the values that it lacks, and a tombstone for each row.
  const uint64_t values = unsaved(file.saved);
  const uint64_t tombstones = file.rows * kTombstoneBytes;
  const uint64_t fit_free_pages = file.grew ? tombstones : values + tombstones;
  const uint64_t reused = std::min(fit_free_pages, file.reusable);
  const auto growth = static_cast<int64_t>(values + tombstones - reused);

  // The WAL's file system may be the same or another. Free pages are of no use to the WAL.
  const int64_t for_file = file.cannot_grow ? 0 : free_bytes(directory_.snapshots());
  const int64_t free = std::min(free_bytes(directory_.log()), for_file - growth);

  reusable_ = file.grew ? 0 : static_cast<int64_t>(file.reusable - reused);
  measured_ = free - scale_.reserve() + kCopiesOfAWrite * written;
}

// --- What is left ---

int64_t DiskLedger::left() const {
  const int64_t writes =
      proposed_.reserved() + queued_.reserved() + static_cast<int64_t>(wal_bytes_);
  return measured_.load(std::memory_order_relaxed) - kCopiesOfAWrite * writes;
}

DiskLevel DiskLedger::level() const {
  return disk_level(left(), reusable_.load(std::memory_order_relaxed), scale_);
}

// --- Other uses of the disk ---

absl::Status DiskLedger::check_room_for_copy(uint64_t rows_bytes) const {
  if (rows_bytes <= kSyncEvery) return absl::OkStatus();  // a small copy is simply tried
  const uint64_t for_wal = room_to_leave() ? kRoomToLeave : 0;
  return RoomToLeave{files_, directory_.snapshots(), rows_bytes + kRoomToLeave + for_wal}.check();
}

std::optional<RoomToLeave> DiskLedger::room_to_leave() const {
  const absl::StatusOr<uint64_t> of_file = files_.device(directory_.snapshots());
  const absl::StatusOr<uint64_t> of_wal = files_.device(directory_.log());
  const bool both_known = of_file.ok() && of_wal.ok();
  if (both_known && *of_file != *of_wal) return std::nullopt;
  return RoomToLeave{files_, directory_.snapshots(), kRoomToLeave};
}

bool DiskLedger::has_room_for_retention() const {
  return free_bytes(directory_.log()) >= kFreeSegmentsForRetention * scale_.segment;
}

}  // namespace keelson::native
