#include "backends/native/database/checkpointer.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/status.h"
#include "backends/native/database/checkpoint_pace.h"
#include "backends/native/replication/members_snapshot.h"

namespace keelson::native {

namespace {
// The worker looks again after so many appended bytes.
constexpr uint64_t kLookEvery = uint64_t{512} << 10;
// The state cannot be had while compaction removes rows; one that is asked for waits for that.
constexpr base::Duration kAskAgain = std::chrono::milliseconds(20);
constexpr base::Duration kStateTimeout = std::chrono::minutes(1);
// A store without room for its newest values asks for a checkpoint after every write.
constexpr base::Duration kRequestInterval = std::chrono::milliseconds(40);
constexpr base::Duration kRestInterval = std::chrono::seconds(1);
constexpr uint64_t kHeavyLoadBytes = uint64_t{2} << 20;
// How long a stop waits for the store to apply what is committed.
constexpr base::Duration kApplyTimeout = std::chrono::seconds(5);

CheckpointSchedule::Limits schedule_limits(const NativeOptions& options) {
  return {.record_bytes = options.checkpoint_bytes,
          .record_entries = options.snapshot_count,
          .by_time = options.keep_database_current,
          .request_interval = kRequestInterval,
          .heavy_load_bytes = kHeavyLoadBytes};
}

bool is_checkpoint(Planner::Task task) {
  return task == Planner::Task::kSave || task == Planner::Task::kSaveAndRecord;
}
}  // namespace

Checkpointer::Checkpointer(CheckpointParts parts, ReencryptionParts reencryption)
    : parts_(std::move(parts)),
      planner_(schedule_limits(parts_.options), parts_.database.saved_index().value()),
      segments_(parts_.files, parts_.system.logger,
                std::min(kLookEvery, parts_.options.checkpoint_bytes), parts_.disk.wal_bytes()),
      reencryption_(std::move(reencryption)),
      worker_(parts_.system.threads, "checkpoint", [this] { return work(); }) {}

// --- The start and the stop ---

void Checkpointer::start() {
  {
    const base::Lock lock(mutex_);
    running_ = true;
  }
  measure_disk();
  worker_.start();
}

void Checkpointer::stop() {
  {
    const base::Lock lock(mutex_);
    if (!std::exchange(running_, false)) return;
  }
  worker_.stop();
  // A file with half a transaction could only be rewritten.
  if (step_) (void)continue_step();
  KEELSON_CHECK(!step_, "nothing is paced or waits for the WAL during a stop");
  parts_.database.abandon_rewrite();
  planner_.abandon_replacement();
  take_defragmentations();
  for (Defragmentation& each : std::exchange(serving_, {}))
    std::move(each.done)(model::Error::kStopped);
}

StepResult Checkpointer::save() {
  KEELSON_CHECK(!worker_.running(), "one checkpoint is written at a time");
  StepResult result = run_whole_step(Task::kSaveAndRecord);
  while (result.outcome == Outcome::kNeedsRewrite || result.outcome == Outcome::kMore)
    result = run_whole_step(Task::kRewrite);
  return result;
}

// The log thread does not run, so the WAL would not catch up.
StepResult Checkpointer::run_whole_step(Task task) {
  begin_step(task);
  StepResult result = continue_step();
  if (!result.suspended()) return result;
  KEELSON_CHECK(result.outcome == Outcome::kWaitsForWal, "only the worker paces a checkpoint");
  step_.reset();
  parts_.database.abandon_rewrite();
  planner_.abandon_replacement();
  return {Outcome::kPostponed};
}

void Checkpointer::save_at_stop(Index committed) {
  base::Duration waited{0};
  const auto wait = [this, &waited] {
    parts_.system.threads.sleep(kAskAgain);
    waited += kAskAgain;
  };
  if (KEELSON_INJECTED(parts_.options.injected_bug == core::InjectedBug::kStopWaitsForStore)) {
    while (parts_.store_applied() <= committed) wait();
  }
  while (parts_.store_applied() < committed && waited < kApplyTimeout) wait();
  committed = std::max(committed, parts_.store_applied());
  while (Index(planner_.schedule().recorded()) < committed) {
    if (save().outcome != Outcome::kPostponed || waited >= kStateTimeout) break;
    wait();
  }
  const Index saved = parts_.database.saved_index();
  if (saved >= committed) return;
  KEELSON_LOG(parts_.system.logger, kWarn,
              "member/snap/db lacks the latest writes; they are in the write-ahead log",
              {"snapshot-index", saved.value()}, {"commit-index", committed.value()});
}

// --- Other threads ---

void Checkpointer::log_grew(uint64_t bytes, Index last) {
  if (bytes == 0) return;
  parts_.disk.add_written(bytes, last);
  if (resting_ && resting_.exchange(false)) wake();
  if (!segments_.on_batch(bytes, parts_.disk.wal_bytes())) return;
  // The worker does this too, but may be busy for long.
  if (parts_.disk.level() >= DiskLevel::kTight) parts_.files.set_tight(true);
  wake();
}

void Checkpointer::released() {
  segments_.on_released();
  wake();
}

void Checkpointer::request_checkpoint() {
  if (requested_.load(std::memory_order_relaxed)) return;
  if (!requested_.exchange(true)) wake();
}

void Checkpointer::defragment(base::Done<model::Error> done) {
  base::Lock lock(mutex_);
  if (!running_) {
    lock.unlock();
    return std::move(done)(model::Error::kStopped);
  }
  asked_.push_back({now(), std::move(done)});
  lock.unlock();
  wake();
}

std::optional<base::MonotonicTime> Checkpointer::unsaved_since() const {
  if (parts_.store_applied() <= parts_.database.saved_index()) return std::nullopt;
  return current_at_.load();
}

// --- Rounds ---

// Runs a round until it ends or its step is suspended.
base::Duration Checkpointer::work() {
  if (!round_) round_ = begin_round();
  while (true) {
    if (!step_) {
      const Task task = choose_task();
      if (task == Task::kNothing) break;
      begin_step(task);
    }
    const Outcome outcome = continue_step().outcome;
    if (outcome == Outcome::kWaitsForWal) return base::Worker::kWhenWoken;
    if (outcome == Outcome::kPauses) {
      const core::InjectedBug bug = parts_.options.injected_bug;
      if (KEELSON_INJECTED(bug == core::InjectedBug::kCheckpointPausesForEver))
        return base::Worker::kWhenWoken;
      return kCheckpointPause;
    }
    if (outcome == Outcome::kMore || planner_.saves_next()) round_->more = true;
  }
  const bool more = round_->more;
  round_.reset();
  return more ? base::Worker::kAtOnce : idle_time();
}

Checkpointer::Round Checkpointer::begin_round() {
  Round round;
  // A spare comes first, for the log would wait for it.
  round.more = segments_.step(parts_.disk.wal_bytes());
  parts_.database.free_replaced();
  // A replacement that is under way serves only what was asked for before it began.
  if (planner_.busy()) return round;
  take_defragmentations();
  round.reencrypt = reencryption_.step(parts_.store_applied());
  return round;
}

Checkpointer::Task Checkpointer::choose_task() {
  measure_disk();
  Planner::Observation seen;
  seen.log.applied = parts_.store_applied().value();
  seen.log.saved = parts_.database.saved_index().value();
  seen.log.wal_bytes = parts_.disk.wal_bytes();
  seen.log.requested = requested_;
  seen.log.tight_disk = parts_.disk.level() >= DiskLevel::kTight;
  seen.defragment = !serving_.empty();
  seen.reencrypt = round_->reencrypt;
  seen.damage = parts_.database.damaged();
  const base::MonotonicTime time = now();
  const Task task = planner_.next(time, seen);
  current_at_ = planner_.schedule().stale_since().value_or(time);
  return task;
}

// Neither a change of the keys nor the age of the file is signalled, so the worker always returns.
base::Duration Checkpointer::idle_time() {
  if (requested_ || !serving_.empty()) return kAskAgain;
  {
    const base::Lock lock(mutex_);
    if (!asked_.empty()) return kAskAgain;
  }
  return try_to_rest() ? kRestInterval : Planner::kInterval;
}

// A write that races with this is not missed: either log_grew() sees `resting_`, or this sees the
// new bytes.
bool Checkpointer::try_to_rest() {
  resting_ = has_nothing_to_watch();
  const uint64_t wal_bytes = parts_.disk.wal_bytes();
  const bool wal_grew = std::exchange(wal_bytes_seen_, wal_bytes) != wal_bytes;
  if (wal_grew) resting_ = false;
  return resting_;
}

bool Checkpointer::has_nothing_to_watch() const {
  const bool file_is_current = parts_.store_applied() <= parts_.database.saved_index();
  const bool is_at_work = parts_.database.has_background_work() || reencryption_.under_way();
  return file_is_current && !is_at_work && parts_.disk.level() == DiskLevel::kAmple;
}

void Checkpointer::measure_disk() {
  parts_.disk.measure(parts_.database.usage());
  parts_.files.set_tight(parts_.disk.level() >= DiskLevel::kTight);
}

// --- Steps ---

void Checkpointer::begin_step(Task task) {
  KEELSON_CHECK(!step_, "no step begins while another is suspended");
  step_ = {.planned = {task, now(), parts_.disk.wal_bytes()},
           .replacing = planner_.busy() || task == Task::kRewrite,
           .serves_request = is_checkpoint(task) && requested_.exchange(false)};
}

// Ends the step, unless the result is suspended.
StepResult Checkpointer::continue_step() {
  const CurrentStep step = *step_;
  StepResult result = perform(step);
  if (result.suspended()) return result;
  step_.reset();
  planner_.report(step.planned, result.outcome, now(), parts_.database.saved_index().value());
  const bool replacement_ended = step.replacing && !planner_.busy();
  if (replacement_ended) end_defragmentations(result);
  return result;
}

StepResult Checkpointer::perform(const CurrentStep& step) {
  const Task task = step.planned.task;
  if (is_checkpoint(task)) return append(step);
  if (task == Task::kRewrite) return rewrite(step);
  if (task == Task::kVerify) {
    parts_.database.scrub();
    return {};
  }
  return reclaim(task);
}

StepResult Checkpointer::append(const CurrentStep& step) {
  const std::optional<uint64_t> piece = piece_bytes(step);
  wal::SnapshotRecord saved;
  wal::SnapshotRecord* record = step.planned.task == Task::kSaveAndRecord ? &saved : nullptr;
  StepResult result = parts_.database.append(record, piece);
  if (result.suspended()) return result;
  if (result.done()) {
    on_saved(step.planned.started, record);
    return result;
  }
  if (result.failed()) on_failed(result, /*needed=*/true);
  if (step.serves_request) requested_ = true;
  return result;
}

std::optional<uint64_t> Checkpointer::piece_bytes(const CurrentStep& step) {
  PaceFacts facts;
  facts.store_waits = step.serves_request || requested_;
  facts.replacing = planner_.busy() || !serving_.empty();
  facts.heavy_load = planner_.schedule().is_under_heavy_load();
  facts.disk = parts_.disk.level();
  facts.unsaved_bytes = parts_.disk.unsaved(parts_.database.saved_index());
  facts.elapsed = now() - step.planned.started;
  facts.file_slack_bytes = parts_.options.file_slack_bytes;
  const base::Lock lock(mutex_);
  facts.serving = running_;
  if (!asked_.empty()) facts.replacing = true;
  return choose_pace(facts).piece_bytes;
}

StepResult Checkpointer::rewrite(const CurrentStep& step) {
  const Planner::Reasons reasons = planner_.reasons();
  wal::SnapshotRecord saved;
  StepResult result = parts_.database.rewrite(saved, /*optional=*/!reasons.checkpoint);
  const bool no_room = result.outcome == Outcome::kNoRoom;
  const bool goes_on_in_place = Planner::goes_on_in_place(reasons, result.outcome);
  if (goes_on_in_place) parts_.database.begin_defragmentation();
  if (result.done()) on_saved(step.planned.started, &saved);
  if (result.failed()) {
    if (reasons.checkpoint || !goes_on_in_place) on_failed(result, reasons.checkpoint);
  }
  // An unreadable value has been reported by the store.
  if (reasons.damage && no_room) parts_.on_damage();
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
  const bool client_waits = task == Task::kDefragmentInPlace;
  StepResult result = parts_.database.reclaim(client_waits);
  // Nobody needs to hear that reclaiming has to wait for a reader, unless a client waits for it.
  const bool is_worth_a_warning = client_waits ? !result.error.ok() : result.failed();
  if (is_worth_a_warning) {
    KEELSON_LOG(
        parts_.system.logger, kWarn, "failed to reclaim space in the database file",
        {"error", base::error_text(result.error)},
        {"advice", "stop any program that has the file open, or make room for a copy of it"});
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
              {"snapshot-bytes", parts_.database.saved_bytes()}, {"took", now() - started});
  // A member that joins has applied nothing yet, and every log begins with that record.
  if (record->index != Index()) parts_.on_checkpoint(std::move(*record));
}

// `needed`: checkpoints do not go on without it.
void Checkpointer::on_failed(const StepResult& result, bool needed) {
  KEELSON_LOG(parts_.system.logger, kError, "failed to save a checkpoint",
              {"error", base::error_text(result.error)},
              {"advice", "if the disk is full, free space, but delete nothing under member/"});
  if (!needed) return;
  parts_.database.set_failing(true);
  if (result.outcome == Outcome::kNoRoom) take_room_from_wal();
}

void Checkpointer::take_room_from_wal() {
  measure_disk();
  segments_.drop_spare(parts_.disk.wal_bytes());
  parts_.on_no_room();
}

void Checkpointer::take_defragmentations() {
  const base::Lock lock(mutex_);
  std::ranges::move(asked_, std::back_inserter(serving_));
  asked_.clear();
}

void Checkpointer::end_defragmentations(const StepResult& result) {
  if (serving_.empty()) return;
  model::Error error = result.done() ? model::Error::kNone : model::Error::kNotReclaimed;
  if (result.outcome == Outcome::kPostponed) {
    if (now() - serving_.front().asked < kStateTimeout) return;  // the next round tries again
    error = model::Error::kTimeout;
  }
  for (Defragmentation& each : std::exchange(serving_, {})) std::move(each.done)(error);
}

}  // namespace keelson::native
