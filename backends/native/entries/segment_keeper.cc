#include "backends/native/entries/segment_keeper.h"

#include "api/base/status.h"

namespace keelson::native {

namespace {
constexpr uint64_t kSpareRetryBytes = uint64_t{8} << 20;
}  // namespace

bool SegmentKeeper::on_batch(uint64_t bytes, uint64_t wal_bytes) const {
  return wal_bytes / interval_ != (wal_bytes - bytes) / interval_;
}

bool SegmentKeeper::step(uint64_t wal_bytes) {
  if (wal_bytes - tended_bytes_ >= interval_) {
    tended_bytes_ = wal_bytes;
    files_.uncache_finished();
    const absl::Status error =
        wal_bytes < spare_retry_at_ ? absl::OkStatus() : files_.prepare_spare();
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
