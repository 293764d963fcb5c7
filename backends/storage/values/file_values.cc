#include "backends/storage/values/file_values.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/seconds.h"

namespace keelson::values {

base::Histogram& read_histogram(base::Registry& registry) {
  return registry.histogram("keelson_value_read_duration_seconds",
                            "Latency of reading an evicted value from disk.",
                            base::Histogram::exponential(0.00001, 4, 10));
}

FileValues::FileValues(FileValuesParts parts) : parts_(std::move(parts)) {
  KEELSON_CHECK(parts_.min_value_bytes > 0, "an empty value is never evicted");
}

void FileValues::set_stored(std::shared_ptr<RowFile> file, Revision revision) {
  KEELSON_CHECK(file != nullptr, "rows are stored in a file");
  memory_bytes_.store(file->memory_bytes(), std::memory_order_relaxed);
  const base::Lock lock(mutex_);
  file_.swap(file);
  stored_through_ = std::max(stored_through_.load(), revision);
}

std::shared_ptr<RowFile> FileValues::file() const {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(file_ != nullptr, "only a stored value is evicted");
  return file_;
}

absl::StatusOr<model::RecordRef> FileValues::load(const model::Record& evicted) {
  const base::MonotonicTime started = parts_.clock.now();
  absl::StatusOr<model::RecordRef> loaded = file()->load(evicted, parts_.pause);
  parts_.read_seconds.observe(base::seconds(parts_.clock.now() - started));
  return loaded;
}

model::RecordRef FileValues::load_cached(const model::Record& evicted) {
  const base::MonotonicTime started = parts_.clock.now();
  model::RecordRef loaded = file()->load_cached(evicted);
  if (loaded) parts_.read_seconds.observe(base::seconds(parts_.clock.now() - started));
  return loaded;
}

void FileValues::prefetch(const model::Record& evicted) {
  file()->prefetch(evicted);
}

Revision FileValues::removable_through() const {
  return delays_removal_ ? std::max(stored_through_.load(), removable_through_.load())
                         : ValueStore::removable_through();
}

}  // namespace keelson::values
