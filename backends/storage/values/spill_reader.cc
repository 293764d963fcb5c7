#include "backends/storage/values/spill_reader.h"

#include <string>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::values {
namespace {

// About what the engine's index needs for a row besides its record.
constexpr int64_t kIndexBytesPerRow = 64;
constexpr int64_t kLoadBatchBytes = int64_t{1} << 20;
// The rows that fitted are stored a little at a time. Writing gigabytes at once would leave the
// source waiting, and PostgreSQL ends a transaction that is idle.
constexpr int64_t kCatchUpFactor = 4;
// What stays of the reserved bytes if a load needs them. An SQLite file may have grown into them
// while the last process held its values, and the server must start for anything to be deleted.
constexpr uint64_t kLastReservePart = 16;

}  // namespace

absl::Status SpillReader::failure() const {
  absl::Status first = rows_.failure();
  first.Update(failure_);
  return first;
}

bool SpillReader::key_records(int64_t memory_bytes, const backends::RecordVisitor& visit) {
  KEELSON_CHECK(store_.file_bytes() == 0, "each load has a new store");
  threshold_ = memory_bytes;
  rows_.rows(backends::Bucket::kKey, [&](std::string_view key, std::string_view row) {
    absl::StatusOr<model::RecordRef> record = model::parse_key_row(key, row);
    failure_ = record.ok() ? take(*record) : record.status();
    return failure_.ok() && visit(*std::move(record));
  });
  pending_.clear();  // the engine asks for these when it needs the memory
  return true;
}

absl::Status SpillReader::take(const model::RecordRef& record) {
  if (last_ >= model::RowId::of(*record))
    return absl::DataLossError("corrupt row in bucket key: revisions out of order");
  last_ = model::RowId::of(*record);
  total_bytes_ += static_cast<int64_t>(record->footprint()) + kIndexBytesPerRow;
  const SpillOptions& options = store_.options();
  if (record->value_size() >= options.min_value_bytes) pending_.push_back(record);
  if (store_failure_.ok() && total_bytes_ - kLoadBatchBytes >= threshold_ && !pending_.empty()) {
    store_oldest(kCatchUpFactor * (total_bytes_ - threshold_));
    threshold_ = total_bytes_;
  }
  const int64_t needed = total_bytes_ - stored_bytes_;
  if (store_failure_.ok() || options.max_load_bytes == 0 || needed <= options.max_load_bytes)
    return absl::OkStatus();
  if (!std::exchange(uses_reserve_, true)) {
    store_oldest(kCatchUpFactor * kLoadBatchBytes);
    threshold_ = total_bytes_;
    if (store_failure_.ok()) return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(
      "the saved state needs more than " + std::to_string(needed >> 20) +
      " MiB of memory, the limit is " + std::to_string(options.max_load_bytes >> 20) +
      " MiB, and its values cannot be written to " + options.directory + " (" + options.setting +
      "): " + base::error_text(store_failure_));
}

void SpillReader::store_oldest(int64_t bytes) {
  std::vector<model::RecordRef> batch;
  int64_t taken = 0;
  for (auto next = pending_.begin(); next != pending_.end() && taken < bytes; ++next) {
    taken += static_cast<int64_t>((*next)->value_size());
    batch.push_back(*next);
  }
  const uint64_t reserved =
      store_.options().reserved_bytes / (uses_reserve_ ? kLastReservePart : 1);
  // The last revision may have more rows.
  store_failure_ = store_.append(batch, batch.back()->mod() - 1, reserved);
  if (!store_failure_.ok()) return;
  stored_bytes_ += taken;
  pending_.erase(pending_.begin(), pending_.begin() + std::ssize(batch));
}

}  // namespace keelson::values
