#include "backends/storage/values/spill_writer.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/storage/values/spill_reader.h"

namespace keelson::values {
namespace {

// While the listener has no state to give.
constexpr base::Duration kSourcePollInterval = std::chrono::milliseconds(20);
// Each pass of a replacement copies what was appended during the one before. Appends wait only for
// the last, which is the shortest.
constexpr int kCopyPasses = 4;

}  // namespace

void SpillWriter::Signal::wake() {
  const base::Lock lock(mutex);
  woken = true;
  changed.notify_all();
}

SpillWriter::SpillWriter(SpillOptions options, SpillParts parts)
    : options_(std::move(options)), parts_(parts), current_(new_store()) {}

std::shared_ptr<SpillStore> SpillWriter::new_store() {
  return std::make_shared<SpillStore>(options_, parts_, [signal = signal_] { signal->wake(); });
}

void SpillWriter::start(backends::LogListener& listener, base::Threads& threads) {
  listener_ = &listener;
  thread_ = threads.start("value-spill", [this] { run(); });
}

void SpillWriter::stop() {
  {
    const base::Lock lock(signal_->mutex);
    stopping_ = true;
  }
  signal_->wake();
  thread_.reset();
}

std::shared_ptr<backends::ValueStore> SpillWriter::values() {
  const base::Lock lock(signal_->mutex);
  return (loading_ != nullptr ? loading_ : current_)->values();
}

absl::Status SpillWriter::install(backends::CheckpointReader& rows, bool went_back) {
  KEELSON_CHECK(listener_ != nullptr, "the writer is started before the first load");
  std::shared_ptr<SpillStore> store = new_store();
  {
    const base::Lock lock(signal_->mutex);
    loading_ = store;
  }
  SpillReader reader(rows, *store);
  listener_->on_install(reader, went_back);
  absl::Status status = reader.failure();
  {
    const base::Lock lock(signal_->mutex);
    loading_.reset();
    if (status.ok()) current_.swap(store);
    retired_.push_back(store->values());
    store.reset();
  }
  signal_->wake();
  return status;
}

void SpillWriter::wait_until_stored() {
  base::Lock lock(signal_->mutex);
  while (!stopping_ && (appending_ || current_->requested()) && !current_->values()->failing())
    lock.wait(signal_->changed);
}

void SpillWriter::run() {
  base::Lock lock(signal_->mutex);
  while (!stopping_) {
    std::shared_ptr<SpillStore> store = loading_ == nullptr ? current_ : nullptr;
    lock.unlock();
    const bool postponed = store != nullptr && !append(*store);
    if (store != nullptr) replace_if_due(*store);
    store.reset();
    close_unused();
    lock.lock();
    lock.wait_for(signal_->changed, postponed ? kSourcePollInterval : options_.check_interval,
                  [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(signal_->mutex) {
                    return std::exchange(signal_->woken, false);
                  });
  }
}

bool SpillWriter::is_current(const SpillStore& store) {
  const base::Lock lock(signal_->mutex);
  return !stopping_ && loading_ == nullptr && current_.get() == &store;
}

// The listener gives no source between an install and its publication. So if no other install has
// begun afterwards, the source is of this store's state.
SpillWriter::Source SpillWriter::source_of(const SpillStore& store, bool pinned) {
  Source source = pinned ? listener_->checkpoint() : listener_->unpinned_checkpoint();
  return is_current(store) ? std::move(source) : nullptr;
}

// False if it must be tried again soon.
bool SpillWriter::append(SpillStore& store) {
  if (store.values()->failing() ? parts_.clock.now() < next_retry_ : !store.requested())
    return true;
  const auto set_appending = [this](bool appending) {
    const base::Lock lock(signal_->mutex);
    appending_ = appending;
    signal_->changed.notify_all();
  };
  const Source source = source_of(store, false);
  if (source == nullptr) return false;
  set_appending(true);
  const absl::Status status = store.append(*source, [&] {
    listener_->on_values_stored();
    return is_current(store);
  });
  if (!status.ok()) next_retry_ = parts_.clock.now() + options_.retry_delay;
  set_appending(false);
  listener_->on_values_stored();
  return true;
}

void SpillWriter::replace_if_due(SpillStore& store) {
  const base::MonotonicTime started = parts_.clock.now();
  if (started < next_check_ || store.file_bytes() < options_.min_replaced_bytes) return;
  next_check_ = started + options_.check_interval;
  backends::RowTotals live;
  if (const Source source = source_of(store, false)) {
    live = source->key_totals();
  } else {
    return;
  }
  if (!store.mostly_dead(live)) return;
  const uint64_t old_bytes = store.file_bytes();
  const absl::Status status = replace(store, live);
  if (absl::IsAborted(status)) return;
  if (status.ok()) {
    KEELSON_LOG(parts_.logger, kInfo, "replaced the value cache file", {"old-bytes", old_bytes},
                {"new-bytes", store.file_bytes()}, {"took", parts_.clock.now() - started});
    next_retry_ = {};  // there may be room again
  } else {
    next_check_ = parts_.clock.now() + options_.retry_delay;
    if (!replacement_failed_) {
      KEELSON_LOG(parts_.logger, kWarn,
                  "cannot replace the value cache file, so compacted values keep their disk space",
                  {"directory", options_.directory}, {"error", base::error_text(status)});
    }
  }
  replacement_failed_ = !status.ok();
}

// Aborted if the state is not available, or is being replaced.
absl::Status SpillWriter::replace(SpillStore& store, const backends::RowTotals& live) {
  KEELSON_ASSIGN_OR_RETURN(SpillStore::Replacement next, store.begin_replacement(live));
  for (int pass = 1; next.revision < store.values()->stored_through(); ++pass) {
    const Source source = source_of(store, pass == 1);
    if (source == nullptr) return absl::AbortedError("the state is not available");
    KEELSON_RETURN_IF_ERROR(store.copy(*source, next, [&] {
      if (pass < kCopyPasses) append(store);
      return is_current(store);
    }));
  }
  std::shared_ptr<RowFile> old = store.replace(std::move(next));
  const base::Lock lock(signal_->mutex);
  retired_.push_back(std::move(old));
  return absl::OkStatus();
}

void SpillWriter::close_unused() {
  std::vector<std::shared_ptr<void>> unused;  // freed outside the lock
  const base::Lock lock(signal_->mutex);
  const auto first = std::partition(retired_.begin(), retired_.end(),
                                    [](const auto& each) { return each.use_count() > 1; });
  std::move(first, retired_.end(), std::back_inserter(unused));
  retired_.erase(first, retired_.end());
}

}  // namespace keelson::values
