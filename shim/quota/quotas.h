// The prefix quotas of a server: loads their file, follows its changes, and keeps a Ledger in step
// with the store.
//
// Nothing is stored. After a start, a reload or a snapshot install, the "quotas" thread counts the
// keys into a new ledger while the old one still decides.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/base/mutex.h"
#include "api/base/runtime.h"
#include "api/base/waiter.h"
#include "api/model/event_sink.h"
#include "api/model/prefix_quotas.h"
#include "api/model/store.h"
#include "backends/contract/state_reader.h"
#include "shim/config/reloaded_file.h"
#include "shim/quota/ledger.h"

namespace keelson::quota {

// load(), start() and stop() are for the main thread. It must receive the store's events from the
// store's start.
class Quotas final : public model::PrefixQuotas, public model::EventSink {
 public:
  struct Options {
    std::string file;  // without one, it limits nothing and starts no thread
    bool metrics_by_rule = false;
  };
  Quotas(Options options, const base::Runtime& runtime);
  ~Quotas() override { stop(); }

  bool enabled() const { return !file_.path().empty(); }
  // Reads the file, and registers metrics that must not be read after this object is destroyed.
  // An error is worded for the operator.
  // While `hides_tenants`, which is thread-safe, returns true, the metrics name no prefix of a key.
  absl::Status load(std::function<bool()> hides_tenants);
  // Counts the keys, so that the first write is checked. REQUIRES: load() has succeeded, and the
  // store has started and runs until stop().
  void start(backends::StateReader& state, model::Store& store);
  void stop();  // idempotent

  bool try_admit(std::string_view key, int64_t bytes) override;
  Ledger::Admission admit(std::span<const model::PlannedPut> puts) override;
  model::QuotaStatus status(size_t max_prefixes) const override;
  std::vector<model::QuotaUsage> usage_of(std::string_view key) const override;

  void on_events(std::span<const model::RevisionEvents> batch, Revision published) override;
  void on_compacted(Revision) override {}
  void on_reset(Revision published, Revision compacted, bool went_back) override;
  void on_leader(bool) override {}

 private:
  model::QuotaStatus status_for_metrics(bool hides_tenants) const;
  void run(backends::StateReader& state, model::Store& store);
  void warn_about_rules(model::Store& store);
  void reload();
  absl::Status use(const absl::StatusOr<std::string>& text);
  void count_if_stale(backends::StateReader& state);
  std::shared_ptr<Ledger> ledger() const;

  config::ReloadedFile file_;  // polled by the thread
  const bool metrics_by_rule_;
  const base::Runtime& runtime_;
  // Owned by the thread, once that runs.
  Rules rules_{{}};
  bool warned_of_unused_ = false;  // for these rules

  alignas(64) mutable base::Mutex mutex_;  // in one cache line with the pointer that puts read
  std::shared_ptr<Ledger> ledger_ ABSL_GUARDED_BY(mutex_);    // never null
  std::shared_ptr<Ledger> counting_ ABSL_GUARDED_BY(mutex_);  // its successor, or null
  bool stale_ ABSL_GUARDED_BY(mutex_) = false;                // the rules or the state are newer
  Revision revision_ ABSL_GUARDED_BY(mutex_) = 0;             // of the last events
  std::string error_ ABSL_GUARDED_BY(mutex_);

  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::quota
