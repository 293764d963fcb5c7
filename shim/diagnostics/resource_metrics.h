// The metrics keelson_resource_keys, keelson_resource_bytes and keelson_resource_writes_total.
//
// The apply thread adds each event to a table. A background thread counts the keys that existed
// before, so neither a start nor a snapshot install waits for that. If there are more resources
// than the table holds, that thread also chooses which get series of their own: the built-in ones,
// then the largest.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "api/model/event_sink.h"
#include "backends/contract/state_reader.h"
#include "shim/diagnostics/resource_table.h"

namespace keelson::diagnostics {

// Thread-safe, but refresh() is for one thread.
class ResourceMetrics final : public model::EventSink {
 public:
  // `registry` must not be read after this object is destroyed. While `hides_tenants`, which is
  // thread-safe, returns true, the only labels are the names of built-in resources.
  ResourceMetrics(base::Registry& registry, std::function<bool()> hides_tenants);

  void on_events(std::span<const model::RevisionEvents> batch, Revision published) override;
  void on_compacted(Revision) override {}
  void on_reset(Revision published, Revision compacted, bool went_back) override;
  void on_leader(bool) override {}

  // Counts the keys if the state was replaced since the last success. With `rebalance`, also
  // chooses the resources again if the table is full. Otherwise returns at once. After an error,
  // call it again. Until the first success the two gauges are absent; during a later count they
  // keep their last values.
  absl::Status refresh(backends::StateReader& state, bool rebalance);

  // The KeyPath::resource of each resource that has its own series.
  std::vector<std::string> paths() const;

 private:
  // The state from which the table's keys and bytes count changes.
  struct Origin {
    uint64_t resets = 0;
    Revision revision = 0;
  };

  // Returns false, and keeps the table, if it is complete and has all of `paths`.
  bool replace_table(const std::vector<std::string>& paths, Origin& origin);
  absl::Status count_keys(backends::StateReader& state, const Origin& origin);
  void mark_incomplete() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<base::Sample> samples(int64_t ResourceCounts::*field) const;

  const std::function<bool()> hides_tenants_;
  mutable base::Mutex mutex_;
  std::unique_ptr<ResourceTable> table_ ABSL_GUARDED_BY(mutex_);
  bool complete_ ABSL_GUARDED_BY(mutex_) = false;  // the table includes the keys of its origin
  std::unique_ptr<const ResourceTable> last_complete_ ABSL_GUARDED_BY(mutex_);
  Origin now_ ABSL_GUARDED_BY(mutex_);
  Revision balanced_at_ = 0;  // owned by refresh()
};

}  // namespace keelson::diagnostics
