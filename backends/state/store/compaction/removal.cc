#include "backends/state/store/compaction/removal.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/base/seconds.h"

namespace keelson::store {

Removal::Removal(Common& common, SpaceWatch& space, std::function<void()> wake)
    : common_(common),
      space_(space),
      wake_(std::move(wake)),
      gate_(common.parts.clock),
      heap_compactor_(common) {}

void Removal::give_turn() {
  if (removed() || common_.options.stepped) return;
  wake_();
  gate_.wait([this] { return removed(); });
}

void Removal::await_physical(Revision revision, Answer answer) {
  waiters_.add(
      {revision, std::nullopt, [this, answer = std::move(answer)](model::Error error) mutable {
         if (error != model::Error::kNone)
           answer.reply = model::Reply::failed(error);
         else
           answer.reply.revision = common_.slot.read()->revision();  // as it is by now, as in etcd
         std::move(answer.done)(std::move(answer.reply));
       }});
}

void Removal::begin_at(Revision compacted) {
  compacted_ = compacted;
  heap_compactor_.schedule(common_.parts.clock.now());  // recovery may have removed rows
}

bool Removal::note(Revision compacted) {
  if (compacted == compacted_) return false;
  compacted_ = compacted;
  started_ = common_.parts.clock.now();
  common_.metrics.compaction_last.set(
      std::chrono::duration_cast<std::chrono::seconds>(common_.parts.clock.wall().since_epoch)
          .count());
  return true;
}

bool Removal::paced_work(base::MonotonicTime now) {
  // Entries of the revision log looked at between two batches: some tens of microseconds.
  constexpr size_t kEntries = 128;
  engine::Engine& engine = common_.slot.writer();
  const uint64_t limit = common_.options.compaction_batch_limit;
  if (limit == 0) return engine.work_slice(kEntries);
  if (paused_until_ && now < *paused_until_) return engine.reclaim_slice(kEntries);
  paused_until_.reset();
  if (!engine.removal_due()) {
    batch_rows_ = 0;
    return engine.work_slice(kEntries);
  }
  const uint64_t removed_before = engine.rows_removed();
  const bool more = engine.work_slice(std::min<uint64_t>(kEntries, limit - batch_rows_));
  batch_rows_ += engine.rows_removed() - removed_before;
  if (batch_rows_ >= limit) {
    batch_rows_ = 0;
    paused_until_ = now + common_.options.compaction_sleep;
  }
  return more;
}

bool Removal::slice() {
  engine::Engine& engine = common_.slot.writer();
  const base::MonotonicTime begun = common_.parts.clock.now();
  const uint64_t removed_before = engine.rows_removed();
  const bool more = paced_work(begun);
  if (started_ && (more || !paused_until_)) measure(begun, removed_before);
  // A client may take hours for a snapshot, and what only those still read counts as removed for a
  // physical compaction. A defragmentation is to free it, and waits for as long as it may.
  const bool held = held_memory_.any() && engine.removal_due();
  waiters_.end_if(
      [&](const WaitingRemoval& each) {
        return (held && !each.until) || engine.compaction_finished(each.revision);
      },
      model::Error::kNone);
  gate_.tell();
  if (engine.rows_removed() != removed_before) heap_compactor_.schedule(begun);
  return more || heap_compactor_.slice(begun);
}

void Removal::measure(base::MonotonicTime begun, uint64_t removed_before) {
  engine::Engine& engine = common_.slot.writer();
  StoreMetrics& metrics = common_.metrics;
  const base::MonotonicTime now = common_.parts.clock.now();
  metrics.compacted_keys.add(engine.rows_removed() - removed_before);
  metrics.compaction_slice_ms.observe(base::seconds(now - begun) * 1000);
  if (!engine.compaction_finished(compacted_)) return;
  const base::Duration took = now - *started_;
  metrics.compaction_total_ms.observe(base::seconds(took) * 1000);
  KEELSON_LOG(common_.parts.logger, kInfo, "finished scheduled compaction",
              {"compact-revision", compacted_}, {"took", took},
              {"current-db-size-bytes", engine.live_row_bytes()});
  started_.reset();
  // The alarm is on its way down before anybody hears that there is room.
  space_.look();
}

void Removal::expire(base::MonotonicTime now) {
  waiters_.end_if([&](const WaitingRemoval& each) { return each.until && *each.until < now; },
                  model::Error::kTimeout);
}

}  // namespace keelson::store
