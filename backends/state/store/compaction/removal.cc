#include "backends/state/store/compaction/removal.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/base/check.h"
#include "api/base/seconds.h"

namespace keelson::store {

void Removal::complete(std::vector<Waiting> requests, model::Error error) {
  for (Waiting& request : requests) std::move(request.done)(error);
}

void Removal::wait_until_removed(base::Duration timeout, base::Done<model::Error> done) {
  const Revision compacted = deps_.slot.read()->compact_revision();
  waiting_.add({compacted, env_.clock.now() + timeout, std::move(done)});
  deps_.wake();
  if (deps_.member.stopped()) stop();
}

void Removal::stop() {
  KEELSON_CHECK(deps_.member.stopped(), "requests that come later must see the stop");
  complete(waiting_.take_all(), model::Error::kStopped);
}

void Removal::respond_when_removed(Revision revision, model::Reply reply,
                                   base::Done<model::Reply> done) {
  auto respond = [this, reply = std::move(reply),
                  done = std::move(done)](model::Error error) mutable {
    if (error != model::Error::kNone) return std::move(done)(model::Reply::failed(error));
    reply.revision = deps_.slot.read()->revision();  // the current one, as in etcd
    std::move(done)(std::move(reply));
  };
  waiting_.add({revision, std::nullopt, std::move(respond)});
}

void Removal::reset(Revision compacted) {
  compacted_ = compacted;
  heap_compactor_.schedule(env_.clock.now());  // recovery may have removed rows
}

void Removal::on_install(Revision compacted) {
  reset(compacted);
  complete(waiting_.take_all(), model::Error::kNone);
}

bool Removal::on_published(Revision compacted) {
  if (compacted == compacted_) return false;
  compacted_ = compacted;
  started_ = env_.clock.now();
  env_.metrics.compaction_last.set(
      std::chrono::duration_cast<std::chrono::seconds>(env_.clock.wall().since_epoch).count());
  return true;
}

bool Removal::remove_paced(base::MonotonicTime now) {
  // Entries of the revision log per slice, which takes some tens of microseconds.
  constexpr size_t kEntries = 128;
  engine::Engine& engine = deps_.slot.writer();
  const uint64_t limit = env_.options.compaction_batch_limit;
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
    paused_until_ = now + env_.options.compaction_sleep;
  }
  return more;
}

bool Removal::run_slice() {
  engine::Engine& engine = deps_.slot.writer();
  const base::MonotonicTime begun = env_.clock.now();
  const uint64_t removed_before = engine.rows_removed();
  const bool more = remove_paced(begun);
  if (started_ && (more || !paused_until_)) measure(begun, removed_before);
  // A client may download a snapshot for hours, so a physical compaction does not wait for the rows
  // that one pins, nor for checkpoints that fail. A defragmentation has to free them, and waits
  // until its deadline.
  const bool unsaved = engine.values() != nullptr && engine.values()->failing() && !more;
  const bool held = (deps_.gate.held_memory().any() || unsaved) && engine.removal_due();
  const auto finished = [&](const Waiting& request) {
    return (held && !request.deadline) || engine.compaction_finished(request.revision);
  };
  complete(waiting_.take_if(finished), model::Error::kNone);
  if (engine.rows_removed() != removed_before) heap_compactor_.schedule(begun);
  return more || heap_compactor_.slice(begun);
}

void Removal::measure(base::MonotonicTime begun, uint64_t removed_before) {
  engine::Engine& engine = deps_.slot.writer();
  StoreMetrics& metrics = env_.metrics;
  const base::MonotonicTime now = env_.clock.now();
  metrics.compacted_keys.add(engine.rows_removed() - removed_before);
  metrics.compaction_slice_ms.observe(base::seconds(now - begun) * 1000);
  if (!engine.compaction_finished(compacted_)) return;
  const base::Duration took = now - *started_;
  metrics.compaction_total_ms.observe(base::seconds(took) * 1000);
  KEELSON_LOG(env_.logger, kInfo, "finished scheduled compaction", {"compact-revision", compacted_},
              {"took", took}, {"current-db-size-bytes", engine.live_row_bytes()});
  started_.reset();
  // Propose to clear the alarm before any client learns that there is space.
  deps_.quota.check_alarm();
}

void Removal::expire(base::MonotonicTime now) {
  const auto late = [&](const Waiting& request) { return request.deadline.value_or(now) < now; };
  complete(waiting_.take_if(late), model::Error::kTimeout);
}

}  // namespace keelson::store
