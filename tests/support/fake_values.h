// A ValueStore in memory, which a test fills, blocks and damages.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <string>

#include "api/model/key_row.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/value_store.h"

namespace keelson::tests {

// Thread-safe.
class FakeValues final : public backends::ValueStore {
 public:
  // Stores the rows that `state` has added.
  void store(const backends::CheckpointSource& state) {
    state.key_rows_after(stored_, [&](std::string_view key, std::string_view row) {
      const model::RecordRef record = *model::parse_key_row(key, row);
      const std::lock_guard lock(mutex_);
      values_[model::RowId::of(*record)] = record->value();
      return true;
    });
    stored_ = state.revision();
  }
  void lose(Revision revision) {
    const std::lock_guard lock(mutex_);
    std::erase_if(values_, [&](const auto& each) { return each.first.main == revision; });
  }

  size_t min_value_bytes() const override { return 1; }
  Revision stored_through() const override { return stored_; }
  absl::StatusOr<model::RecordRef> load(const model::Record& evicted) override {
    ++loads;
    if (before_load) before_load();
    const std::lock_guard lock(mutex_);
    const auto found = values_.find(model::RowId::of(evicted));
    if (found == values_.end()) return absl::DataLossError("the value is lost");
    return model::RecordRef::adopt(evicted.with_value(found->second));
  }
  void prefetch(const model::Record&) override {}
  void request_store() override { ++requests; }
  bool failing() const override { return fails; }
  Revision removable_through() const override {
    return delays_removal ? stored_.load() : ValueStore::removable_through();
  }
  int64_t memory_bytes() const override { return 0; }

  std::atomic<int> loads{0}, requests{0};
  std::atomic<bool> fails{false}, delays_removal{false};
  std::function<void()> before_load;  // set before any load

 private:
  std::atomic<Revision> stored_{0};
  std::mutex mutex_;
  std::map<model::RowId, std::string> values_;
};

}  // namespace keelson::tests
