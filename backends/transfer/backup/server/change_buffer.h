// The recent changes of the store with the times at which they were applied. Every member keeps
// those that are not archived yet, so that neither a compaction nor a takeover loses any. The
// records are shared with the store, so they cost memory only once they are compacted.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <vector>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/model/event_sink.h"
#include "backends/transfer/backup/format/segment.h"

namespace keelson::backup {

// Thread-safe. Beyond its limit it drops the oldest revisions; it never blocks the store.
class ChangeBuffer final : public model::EventSink {
 public:
  struct Limits {
    size_t max_bytes = 0;
    size_t flush_bytes = 0;  // `on_filled` is called whenever it grows past this
  };
  // `on_filled` runs on the apply thread and must not block.
  ChangeBuffer(const base::Clock& clock, Limits limits, std::function<void()> on_filled);

  void on_events(std::span<const model::RevisionEvents> batch, Revision published) override;
  void on_compacted(Revision) override {}
  void on_reset(Revision published, Revision compacted, bool went_back) override;
  void on_leader(bool) override {}

  // The member has applied everything that was committed before `time`. Changes that it applies
  // soon afterwards have exact times.
  void confirm(absl::Time time);
  // Whether the store's history was replaced by another one since the last call.
  bool take_went_back();
  // Forgets the revisions before `revision`.
  void trim(Revision revision);

  size_t bytes() const;
  // The store's revision. The buffer has all changes from first_revision() to this one.
  Revision last_revision() const;
  Revision first_revision() const;
  // Appends whole revisions, from `from` to at most `to`, until they exceed `max_bytes`. False if
  // `from` is not in the buffer.
  bool read(Revision from, Revision to, size_t max_bytes, std::vector<model::RecordRef>& out) const;
  // The stamps of these revisions. Never empty.
  std::vector<Stamp> stamps(Revision from, Revision to) const;

 private:
  void drop_before(Revision revision) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void add_stamp(const Stamp& stamp) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const base::Clock& clock_;
  const Limits limits_;
  const std::function<void()> on_filled_;
  mutable base::Mutex mutex_;
  std::deque<model::RecordRef> records_ ABSL_GUARDED_BY(mutex_);
  // Kept longer than the records, which can also be read from the store's history.
  std::deque<Stamp> stamps_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  Revision first_ ABSL_GUARDED_BY(mutex_) = 1;
  Revision last_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Time confirmed_ ABSL_GUARDED_BY(mutex_) = absl::InfinitePast();
  bool went_back_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::backup
