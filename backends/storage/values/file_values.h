// The ValueStore of one state, backed by a RowFile that its writer extends and sometimes replaces.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "api/base/clock.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "backends/contract/value_store.h"
#include "backends/storage/values/row_file.h"

namespace keelson::values {

// The references outlive every use of the store.
struct FileValuesParts {
  const base::Clock& clock;
  base::Histogram& read_seconds;  // from read_histogram()
  size_t min_value_bytes;
  std::function<void()> request_store;  // wakes the writer; must not block
  RowFile::Pause pause;                 // between the attempts of a read
};

base::Histogram& read_histogram(base::Registry& registry);

// Thread-safe.
class FileValues final : public backends::ValueStore {
 public:
  explicit FileValues(FileValuesParts parts);

  // `file` has every row up to `revision` that the engine still has, and so will any later file.
  void set_stored(std::shared_ptr<RowFile> file, Revision revision);
  void set_failing(bool failing) { failing_ = failing; }
  // Whether compactions wait for their revision to be stored.
  void set_delays_removal(bool delays) { delays_removal_ = delays; }
  // They need not wait up to here, although those values cannot be loaded.
  void allow_removal_through(Revision revision) { removable_through_ = revision; }

  size_t min_value_bytes() const override { return parts_.min_value_bytes; }
  Revision stored_through() const override { return stored_through_; }
  absl::StatusOr<model::RecordRef> load(const model::Record& evicted) override;
  model::RecordRef load_cached(const model::Record& evicted) override;
  void prefetch(const model::Record& evicted) override;
  void request_store() override { parts_.request_store(); }
  bool failing() const override { return failing_; }
  Revision removable_through() const override;
  int64_t memory_bytes() const override { return memory_bytes_.load(std::memory_order_relaxed); }

 private:
  std::shared_ptr<RowFile> file() const;

  const FileValuesParts parts_;
  std::atomic<Revision> stored_through_{0}, removable_through_{0};
  std::atomic<int64_t> memory_bytes_{0};
  std::atomic<bool> failing_{false}, delays_removal_{false};
  mutable base::Mutex mutex_;
  std::shared_ptr<RowFile> file_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::values
