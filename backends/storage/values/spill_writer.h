// Gives a Log a SpillStore for each state that it installs, and fills it on the thread
// `value-spill`.
#pragma once

#include <condition_variable>
#include <memory>
#include <vector>

#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "backends/contract/log.h"
#include "backends/storage/values/spill_store.h"

namespace keelson::values {

// Thread-safe, except that start() and stop() belong to one thread, and so does install().
class SpillWriter {
 public:
  SpillWriter(SpillOptions options, SpillParts parts);
  ~SpillWriter() { stop(); }

  void start(backends::LogListener& listener, base::Threads& threads);
  // The listener is not called after it returns. Stored values stay readable.
  void stop();

  // As Log::values().
  std::shared_ptr<backends::ValueStore> values();
  // Calls LogListener::on_install() with a new store. Returns what kept the rows from being read,
  // and then the previous store stays. REQUIRES: after start().
  absl::Status install(backends::CheckpointReader& rows, bool went_back);
  // Blocks until the rows that the engine has asked for are stored, or storing them fails.
  void wait_until_stored();

 private:
  // Shared with the stores, which engines may keep for longer than this object lives.
  struct Signal {
    base::Mutex mutex;
    std::condition_variable changed;
    bool woken ABSL_GUARDED_BY(mutex) = false;
    void wake();
  };
  using Source = std::unique_ptr<backends::CheckpointSource>;

  std::shared_ptr<SpillStore> new_store();
  void run();
  bool is_current(const SpillStore& store);
  Source source_of(const SpillStore& store, bool pinned);
  bool append(SpillStore& store);
  void replace_if_due(SpillStore& store);
  absl::Status replace(SpillStore& store, const backends::RowTotals& live);
  void close_unused();

  const SpillOptions options_;
  const SpillParts parts_;
  const std::shared_ptr<Signal> signal_ = std::make_shared<Signal>();
  backends::LogListener* listener_ = nullptr;

  std::shared_ptr<SpillStore> current_ ABSL_GUARDED_BY(signal_->mutex);
  std::shared_ptr<SpillStore> loading_ ABSL_GUARDED_BY(signal_->mutex);
  // Stores and files that are no longer written. They are kept until their readers are gone,
  // because freeing a large file would stall the last one.
  std::vector<std::shared_ptr<void>> retired_ ABSL_GUARDED_BY(signal_->mutex);
  bool appending_ ABSL_GUARDED_BY(signal_->mutex) = false;
  bool stopping_ ABSL_GUARDED_BY(signal_->mutex) = false;

  // The thread's.
  base::MonotonicTime next_retry_, next_check_;
  bool replacement_failed_ = false;

  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::values
