#include "backends/transfer/backup/server/segment_rows.h"

#include "absl/container/flat_hash_set.h"
#include "api/base/bytes.h"
#include "api/base/prefetch.h"
#include "backends/state/engine/rows.h"

namespace keelson::backup {

void CopiedRows::add(backends::Bucket bucket, std::string_view key, std::string_view value) {
  constexpr size_t kNodeBytes = 128;
  rows_.emplace(bucket, std::pair(key, value));
  bytes_ += key.size() + value.size() + kNodeBytes;
}

void CopiedRows::rows(backends::Bucket bucket, const backends::RowVisitor& visit) const {
  auto [row, end] = rows_.equal_range(bucket);
  while (row != end && visit(row->second.first, row->second.second)) ++row;
}

absl::Status ChangeRows::add_leases(backends::StateReader& state) {
  absl::flat_hash_set<LeaseId> wanted;
  for (const model::RecordRef& record : records_) {
    if (!record->tombstone() && record->lease() != 0) wanted.insert(record->lease());
  }
  if (wanted.empty()) return absl::OkStatus();
  return state.read_state([&](const backends::CheckpointSource& source, auto) {
    source.rows(backends::Bucket::kLease, [&](std::string_view key, std::string_view value) {
      if (wanted.erase(static_cast<LeaseId>(base::load_be64(key.data()))) > 0)
        leases_.add(backends::Bucket::kLease, key, value);
      return !wanted.empty();
    });
    return absl::OkStatus();
  });
}

void ChangeRows::rows(backends::Bucket bucket, const backends::RowVisitor& visit) const {
  if (bucket != backends::Bucket::kKey) return leases_.rows(bucket, visit);
  std::string key;
  for (size_t i = 0; i < records_.size(); ++i) {
    // The records have left the CPU's caches since they were applied.
    if (i + 1 < records_.size()) base::prefetch(records_[i + 1].get(), 512);
    const model::RecordRef& record = records_[i];
    key.clear();
    engine::append_row_key(*record, key);
    if (!visit(key, record->row())) return;
  }
}

}  // namespace keelson::backup
