// Lets an engine load a state that is larger than memory from any CheckpointReader.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "backends/contract/checkpoint.h"
#include "backends/storage/values/spill_store.h"

namespace keelson::values {

// Records are handed out whole. Once they exceed the memory, the oldest are stored, so the engine
// evicts them as it goes and ends with the newest in its cache. If they cannot be stored, the
// load goes on up to SpillOptions::max_load_bytes. Then it takes most of the disk's reserved bytes,
// and if that does not help, fails with ResourceExhausted. One thread.
class SpillReader final : public backends::CheckpointReader {
 public:
  // Both outlive it. REQUIRES: `store` is empty, and is the engine's ValueStore.
  SpillReader(backends::CheckpointReader& rows, SpillStore& store) : rows_(rows), store_(store) {}

  Index index() const override { return rows_.index(); }
  Term term() const override { return rows_.term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override {
    rows_.rows(bucket, visit);
  }
  bool key_records(int64_t memory_bytes, const backends::RecordVisitor& visit) override;
  absl::Status failure() const override;

 private:
  absl::Status take(const model::RecordRef& record);
  void store_oldest(int64_t bytes);

  backends::CheckpointReader& rows_;
  SpillStore& store_;
  absl::Status failure_, store_failure_;
  bool uses_reserve_ = false;
  std::optional<model::RowId> last_;
  int64_t total_bytes_ = 0;               // the memory of all rows so far, estimated
  int64_t stored_bytes_ = 0;              // of their values, as far as they can be evicted
  int64_t threshold_ = 0;                 // more is stored when total_bytes_ is a batch above this
  std::deque<model::RecordRef> pending_;  // could be evicted, and not stored yet
};

}  // namespace keelson::values
