#include "backends/native/database/planner.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"

namespace keelson::native {

using Task = Planner::Task;

namespace {
// A failed rewrite may have read the whole file, so the next waits this many times as long as it
// took. One that only returns space or repairs the file also waits for the delay.
constexpr int kRewriteRetryFactor = 10;
constexpr base::Duration kRewriteRetryDelay = std::chrono::seconds(30);

bool is_failure(Outcome outcome) {
  return outcome == Outcome::kNoRoom || outcome == Outcome::kFailed;
}
}  // namespace

Task Planner::next(base::MonotonicTime now, const Observation& seen) {
  Task task = Task::kNothing;
  while (task == Task::kNothing) {
    switch (std::exchange(stage_, static_cast<Stage>(static_cast<int>(stage_) + 1))) {
      case Stage::kSave:
        task = checkpoint(now, seen.log);
        break;
      case Stage::kReplace:
        task = replacement(now, seen);
        break;
      case Stage::kVerify:
        if (!busy() && now >= verify_at_) task = Task::kVerify;
        break;
      case Stage::kReclaim:
        if (!busy() && now >= reclaim_at_) task = Task::kReclaim;
        break;
      case Stage::kEnd:
        stage_ = Stage::kSave;
        return Task::kNothing;
    }
  }
  return task;
}

Task Planner::checkpoint(base::MonotonicTime now, CheckpointSchedule::Observation log) {
  using Due = CheckpointSchedule::Due;
  const Due due = schedule_.due(now, log);
  if (reasons_.checkpoint) return Task::kNothing;
  // The record lets the WAL give up its older segments, as after a rewrite.
  if (due == Due::kSaveAndRecord || (save_first_ && in_place_)) return Task::kSaveAndRecord;
  return due == Due::kSave || save_first_ ? Task::kSave : Task::kNothing;
}

Task Planner::replacement(base::MonotonicTime now, const Observation& seen) {
  if (first_step_) return Task::kRewrite;
  if (in_place_) return Task::kDefragmentInPlace;
  reasons_.defragment = seen.defragment;
  reasons_.reencrypt = seen.reencrypt;
  reasons_.damage = seen.damage;
  const bool due = seen.defragment ||
                   ((reasons_.checkpoint || seen.reencrypt) && now >= rewrite_at_) ||
                   ((reasons_.waste || seen.damage) && now >= optional_rewrite_at_);
  return due ? Task::kRewrite : Task::kNothing;
}

void Planner::report(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved) {
  KEELSON_CHECK(step.task != Task::kNothing, "a step has a task");
  if (step.task == Task::kSave || step.task == Task::kSaveAndRecord) {
    on_save(step, outcome, now, saved);
  } else if (step.task == Task::kRewrite) {
    on_rewrite(step, outcome, now, saved);
  } else if (step.task == Task::kVerify) {
    verify_at_ = now + kInterval;
  } else {
    on_reclaim(step, outcome, now);
  }
}

void Planner::on_save(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved) {
  save_first_ = false;
  if (outcome == Outcome::kNeedsRewrite) reasons_.checkpoint = true;
  if (is_failure(outcome)) schedule_.on_failed(now, step.wal_bytes);
  if (outcome != Outcome::kDone) {
    // Reclaiming might ask for the same checkpoint again.
    in_place_ = false;
    reclaim_at_ = now + CheckpointSchedule::kRetryDelay;
    return;
  }
  schedule_.on_saved(step.started);
  if (step.task != Task::kSave) schedule_.on_recorded(now, saved, step.wal_bytes);
  reclaim_at_ = {};
}

void Planner::on_rewrite(const Step& step, Outcome outcome, base::MonotonicTime now,
                         uint64_t saved) {
  const Step first = first_step_.value_or(step);
  first_step_ = outcome == Outcome::kMore ? std::optional(first) : std::nullopt;
  if (outcome == Outcome::kDone) {
    rewrite_at_ = optional_rewrite_at_ = {};
    on_save(first, outcome, now, saved);
  } else if (is_failure(outcome)) {
    rewrite_at_ = now + kRewriteRetryFactor * (now - first.started);
    optional_rewrite_at_ = std::max(rewrite_at_, now + kRewriteRetryDelay);
    if (reasons_.checkpoint) on_save(step, outcome, now, saved);
    in_place_ = save_first_ = reasons_.defragment && outcome == Outcome::kNoRoom;
  }
  // The next checkpoint finds out whether it still needs a new file.
  if (outcome != Outcome::kMore) reasons_.checkpoint = reasons_.waste = false;
}

void Planner::on_reclaim(const Step& step, Outcome outcome, base::MonotonicTime now) {
  save_first_ = outcome == Outcome::kNeedsCheckpoint;
  const bool goes_on = outcome == Outcome::kMore || save_first_;
  if (step.task == Task::kDefragmentInPlace) {
    in_place_ = goes_on;
  } else {
    reasons_.waste = outcome == Outcome::kNeedsRewrite;
  }
  reclaim_at_ =
      goes_on ? now : now + (is_failure(outcome) ? CheckpointSchedule::kMaxAge : kInterval);
}

}  // namespace keelson::native
