#include "backends/native/entries/segment_keeper.h"

#include <utility>

#include "api/base/status.h"

namespace keelson::native {

namespace {
// Zeros of the next segment for each byte of this one: it is whole when half of this one is full.
constexpr uint64_t kZerosPerByte = 2;
// Zeros save a fixed cost per sync and add one per byte, so larger batches are better off without.
constexpr uint64_t kMaxZeroFilledBatch = uint64_t{24} << 10;
constexpr uint64_t kSpareRetryBytes = uint64_t{8} << 20;
}  // namespace

bool SegmentKeeper::on_batch(uint64_t bytes, uint64_t wal_bytes) {
  batches_.fetch_add(1, std::memory_order_relaxed);
  return wal_bytes / interval_ != (wal_bytes - bytes) / interval_;
}

bool SegmentKeeper::step(uint64_t wal_bytes) {
  if (wal_bytes - tended_bytes_ >= interval_) {
    const uint64_t grown = wal_bytes - std::exchange(tended_bytes_, wal_bytes);
    const bool small_batches = grown <= batches_.exchange(0) * kMaxZeroFilledBatch;
    files_.uncache_finished();
    const absl::Status error = wal_bytes < spare_retry_at_
                                   ? absl::OkStatus()
                                   : files_.prepare_spare(grown * kZerosPerByte, small_batches);
    if (!error.ok()) {
      spare_retry_at_ = wal_bytes + kSpareRetryBytes;
      KEELSON_LOG(logger_, kWarn, "failed to preallocate a WAL segment",
                  {"error", base::error_text(error)});
    }
  }
  bool more = false;
  if (!released_.exchange(false)) return false;
  if (const absl::Status error = files_.remove_released(more); !error.ok())
    KEELSON_LOG(logger_, kWarn, "failed to remove a WAL segment",
                {"error", base::error_text(error)});
  if (more) released_ = true;
  return more;
}

void SegmentKeeper::drop_spare(uint64_t wal_bytes) {
  files_.drop_spare();
  spare_retry_at_ = wal_bytes + kSpareRetryBytes;
}

}  // namespace keelson::native
