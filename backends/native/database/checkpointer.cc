#include "backends/native/database/checkpointer.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/native/replication/members_snapshot.h"

namespace keelson::native {

namespace {
// The thread looks again after so many appended bytes.
constexpr uint64_t kLookEvery = uint64_t{512} << 10;
constexpr uint64_t kMaxPacedBytes = uint64_t{32} << 20;  // of the WAL, since the last checkpoint
// The state cannot be had while compaction removes rows; one that is asked for waits for that.
constexpr base::Duration kAskAgain = std::chrono::milliseconds(20);
constexpr base::Duration kStateTimeout = std::chrono::minutes(1);
// A store without room for its newest values asks for a checkpoint after every write.
constexpr base::Duration kRequestInterval = std::chrono::milliseconds(40);
// How long a stop waits for the store to apply what is committed.
constexpr base::Duration kApplyTimeout = std::chrono::seconds(5);

CheckpointSchedule::Limits schedule_limits(const NativeOptions& options) {
  return {.record_bytes = options.checkpoint_bytes,
          .record_entries = options.snapshot_count,
          .by_time = options.keep_database_current,
          .request_interval = options.stepped ? base::Duration::zero() : kRequestInterval};
}
}  // namespace

Checkpointer::Checkpointer(const CheckpointParts& parts, ReencryptionParts reencryption)
    : parts_(parts),
      planner_(schedule_limits(parts.options), parts.database.saved_index().value()),
      segments_(parts.files, parts.system.logger,
                std::min(kLookEvery, parts.options.checkpoint_bytes), parts.disk.wal_bytes()),
      reencryption_(std::move(reencryption)) {}

// --- The thread ---

void Checkpointer::start() {
  {
    base::Lock lock(mutex_);
    KEELSON_CHECK(!running_, "the checkpointer is started once");
    running_ = true;
  }
  measure_disk();
  if (!parts_.options.stepped) {
    thread_ = parts_.system.threads.start("checkpoint", [this] { run(); });
  }
}

void Checkpointer::stop() {
  {
    base::Lock lock(mutex_);
    if (!std::exchange(running_, false)) return;
  }
  wake_.notify_one();
  thread_.reset();
  parts_.database.abandon_rewrite();
  planner_.report({Task::kRewrite, {}, 0}, Outcome::kPostponed, {}, 0);
  take_defragmentations();
  for (Defragmentation& each : std::exchange(serving_, {}))
    std::move(each.done)(model::Error::kStopped);
}

void Checkpointer::wake() {
  {
    base::Lock lock(mutex_);
    woken_ = true;
  }
  wake_.notify_one();
}

void Checkpointer::log_grew(uint64_t bytes, Index last) {
  if (bytes == 0) return;
  parts_.disk.add_written(bytes, last);
  if (!segments_.on_batch(bytes, parts_.disk.wal_bytes())) return;
  if (parts_.disk.tight()) parts_.files.set_tight(true);  // the thread may be busy for long
  wake();
}

void Checkpointer::released() {
  segments_.on_released();
  wake();
}

void Checkpointer::request_checkpoint() {
  if (!requested_.load(std::memory_order_relaxed) && !requested_.exchange(true)) wake();
}

void Checkpointer::defragment(base::Done<model::Error> done) {
  {
    base::Lock lock(mutex_);
    if (running_) {
      asked_.push_back({parts_.system.clock.now(), std::move(done)});
      woken_ = true;
      wake_.notify_one();
      return;
    }
  }
  std::move(done)(model::Error::kStopped);
}

// Neither a change of the keys nor the age of the file is signalled.
void Checkpointer::run() {
  base::Lock lock(mutex_);
  while (running_) {
    const bool pending = requested_ || !asked_.empty() || !serving_.empty();
    lock.wait_for(wake_, pending ? kAskAgain : Planner::kInterval,
                  [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !running_ || woken_; });
    if (!running_) return;
    woken_ = false;
    lock.unlock();
    const bool more = run_round();
    lock.lock();
    woken_ = woken_ || more;
  }
}

bool Checkpointer::step() {
  KEELSON_CHECK(parts_.options.stepped, "step() takes the place of the thread");
  return run_round();
}

// A spare comes first, for the log would wait for it.
bool Checkpointer::run_round() {
  bool more = segments_.step(parts_.disk.wal_bytes());
  parts_.database.free_replaced();
  if (!planner_.busy()) take_defragmentations();
  const bool reencrypt = !planner_.busy() && reencryption_.step(parts_.listener.store_applied());
  for (;;) {
    measure_disk();
    const base::MonotonicTime now = parts_.system.clock.now();
    const Task task = planner_.next(
        now,
        {.log = {parts_.listener.store_applied().value(), parts_.database.saved_index().value(),
                 parts_.disk.wal_bytes(), requested_, parts_.disk.tight()},
         .defragment = !serving_.empty(),
         .reencrypt = reencrypt,
         .damage = parts_.database.damaged()});
    current_at_ = planner_.schedule().stale_since().value_or(now);
    if (task == Task::kNothing) return more;
    const Outcome outcome = perform(task).outcome;
    more = more || outcome == Outcome::kMore || planner_.saves_next();
  }
}

void Checkpointer::measure_disk() {
  parts_.disk.measure(parts_.database.usage());
  parts_.files.set_tight(parts_.disk.tight());
}

// --- Steps ---

StepResult Checkpointer::perform(Task task) {
  const Planner::Step step{task, parts_.system.clock.now(), parts_.disk.wal_bytes()};
  const bool replacing = planner_.busy() || task == Task::kRewrite;
  StepResult result;
  if (task == Task::kSave || task == Task::kSaveAndRecord) {
    result = append(task == Task::kSaveAndRecord);
  } else if (task == Task::kRewrite) {
    result = rewrite();
  } else if (task == Task::kVerify) {
    parts_.database.scrub();
  } else {
    result = reclaim(task);
  }
  planner_.report(step, result.outcome, parts_.system.clock.now(),
                  parts_.database.saved_index().value());
  if (replacing && !planner_.busy() && !serving_.empty()) end_defragmentations(result);
  return result;
}

StepResult Checkpointer::append(bool record) {
  const base::MonotonicTime started = parts_.system.clock.now();
  const bool requested = requested_.exchange(false);
  // Writes may wait for the memory or the disk space that it frees, and under a heavy load small
  // pieces would cost more CPU time than they save in latency.
  const auto urgent = [this, requested] {
    const base::Lock lock(mutex_);
    return parts_.options.stepped || !running_ || planner_.busy() || !serving_.empty() ||
           !asked_.empty() || requested || requested_ || parts_.disk.tight() ||
           parts_.disk.unsaved(parts_.database.saved_index()) > kMaxPacedBytes;
  };
  wal::SnapshotRecord saved;
  StepResult result = parts_.database.append(record ? &saved : nullptr, urgent);
  if (result.done()) on_saved(started, record ? &saved : nullptr);
  if (result.failed()) on_failed(result, /*needed=*/true);
  if (!result.done() && requested) requested_ = true;
  return result;
}

StepResult Checkpointer::rewrite() {
  const base::MonotonicTime started = parts_.system.clock.now();
  const Planner::Reasons reasons = planner_.reasons();
  wal::SnapshotRecord saved;
  StepResult result = parts_.database.rewrite(saved, /*optional=*/!reasons.checkpoint);
  const bool in_place = reasons.defragment && result.outcome == Outcome::kNoRoom;
  if (in_place) parts_.database.begin_defragmentation();
  if (result.done()) on_saved(started, &saved);
  if (result.failed() && (!in_place || reasons.checkpoint)) on_failed(result, reasons.checkpoint);
  // An unreadable value has been reported by the store.
  if (reasons.damage && result.outcome == Outcome::kNoRoom) parts_.listener.on_damage();
  if (!reasons.reencrypt) return result;
  if (result.outcome == Outcome::kPostponed) reencryption_.on_rewrite_postponed();
  if (result.failed()) reencryption_.on_rewrite_failed(result.error);
  if (result.done()) {
    parts_.database.close_replaced();  // it holds what must be gone when this is reported
    reencryption_.on_rewritten();
  }
  return result;
}

StepResult Checkpointer::reclaim(Task task) {
  StepResult result = parts_.database.reclaim();
  if (result.failed() || (task == Task::kDefragmentInPlace && !result.error.ok())) {
    KEELSON_LOG(parts_.system.logger, kWarn, "failed to reclaim space in the database file",
                {"error", base::error_text(result.error)});
  }
  if (result.outcome == Outcome::kNoRoom) take_room_from_wal();
  return result;
}

void Checkpointer::on_saved(base::MonotonicTime started, wal::SnapshotRecord* record) {
  parts_.database.set_failing(false);
  if (record == nullptr) return;
  absl::Status status = remove_snap_files(parts_.system.files, parts_.directory.snapshots(),
                                          parts_.files.oldest(), parts_.options.max_snapshots);
  status.Update(parts_.directory.remove_received(record->index));
  if (!status.ok()) {  // the next checkpoint tries again
    KEELSON_LOG(parts_.system.logger, kWarn, "failed to remove an old snapshot file",
                {"error", base::error_text(status)});
  }
  KEELSON_LOG(parts_.system.logger, kInfo, "saved snapshot",
              {"snapshot-index", record->index.value()},
              {"snapshot-bytes", parts_.database.saved_bytes()},
              {"took", parts_.system.clock.now() - started});
  // A member that joins has applied nothing yet, and every log begins with that record.
  if (record->index != Index()) parts_.listener.on_checkpoint(std::move(*record));
}

// `needed`: checkpoints do not go on without it.
void Checkpointer::on_failed(const StepResult& result, bool needed) {
  KEELSON_LOG(parts_.system.logger, kError, "failed to save a checkpoint",
              {"error", base::error_text(result.error)});
  if (!needed) return;
  parts_.database.set_failing(true);
  if (result.outcome == Outcome::kNoRoom) take_room_from_wal();
}

void Checkpointer::take_room_from_wal() {
  measure_disk();
  segments_.drop_spare(parts_.disk.wal_bytes());
  parts_.listener.on_no_room();
}

void Checkpointer::take_defragmentations() {
  const base::Lock lock(mutex_);
  std::ranges::move(asked_, std::back_inserter(serving_));
  asked_.clear();
}

void Checkpointer::end_defragmentations(const StepResult& result) {
  const bool postponed = result.outcome == Outcome::kPostponed;
  if (postponed && parts_.system.clock.now() - serving_.front().asked < kStateTimeout) return;
  const model::Error error = result.done() ? model::Error::kNone
                             : postponed   ? model::Error::kTimeout
                                           : model::Error::kNotReclaimed;
  for (Defragmentation& each : std::exchange(serving_, {})) std::move(each.done)(error);
}

std::optional<base::MonotonicTime> Checkpointer::unsaved_since() const {
  if (parts_.listener.store_applied() <= parts_.database.saved_index()) return std::nullopt;
  return current_at_.load();
}

// --- The start and the stop ---

StepResult Checkpointer::save() {
  KEELSON_CHECK(thread_ == nullptr, "one checkpoint is written at a time");
  StepResult result = perform(Task::kSaveAndRecord);
  while (result.outcome == Outcome::kNeedsRewrite || result.outcome == Outcome::kMore)
    result = perform(Task::kRewrite);
  return result;
}

void Checkpointer::save_at_stop(Index committed) {
  // False: `timeout` has passed, or no other thread runs that could make progress.
  auto wait = [this, waited = base::Duration::zero()](base::Duration timeout) mutable {
    if (parts_.options.stepped || waited >= timeout) return false;
    base::Waiter().sleep(kAskAgain);
    waited += kAskAgain;
    return true;
  };
  while (parts_.listener.store_applied() < committed && wait(kApplyTimeout)) {
  }
  committed = std::max(committed, parts_.listener.store_applied());
  while (Index(planner_.schedule().recorded()) < committed &&
         save().outcome == Outcome::kPostponed && wait(kStateTimeout)) {
  }
  const Index saved = parts_.database.saved_index();
  if (saved >= committed) return;
  KEELSON_LOG(parts_.system.logger, kWarn,
              "member/snap/db lacks the latest writes; they are in the write-ahead log",
              {"snapshot-index", saved.value()}, {"commit-index", committed.value()});
}

}  // namespace keelson::native
