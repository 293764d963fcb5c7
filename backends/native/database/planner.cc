#include "backends/native/database/planner.h"

#include <algorithm>

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::native {

namespace {

// A failed rewrite may have read the whole file, so the next waits this many times as long as it
// took. One that only returns space or repairs the file also waits for the delay.
constexpr int kRewriteRetryFactor = 10;
constexpr base::Duration kRewriteRetryDelay = std::chrono::seconds(30);

// What the tables need to know.
struct PlanFacts {
  CheckpointSchedule::Due due = CheckpointSchedule::Due::kNothing;
  Planner::Reasons reasons;
  bool copying = false;
  bool in_place = false;
  bool save_first = false;
  // The delay after the previous step of this kind is over.
  bool may_try_needed_rewrite = false;
  bool may_try_optional_rewrite = false;
  bool may_verify = false;
  bool may_reclaim = false;
};

bool awaits_new_file(const PlanFacts& now) {
  return now.reasons.checkpoint;
}
bool record_is_due(const PlanFacts& now) {
  return now.due == CheckpointSchedule::Due::kSaveAndRecord;
}
bool checkpoint_is_due(const PlanFacts& now) {
  return now.due == CheckpointSchedule::Due::kSave;
}
bool keeps_file(const PlanFacts& now) {
  return !now.copying && !now.in_place;
}
bool client_asks(const PlanFacts& now) {
  return now.reasons.defragment;
}
bool needs_new_file(const PlanFacts& now) {
  return now.reasons.checkpoint || now.reasons.reencrypt;
}
bool wants_new_file(const PlanFacts& now) {
  return now.reasons.waste || now.reasons.damage;
}
// One table for each stage. If no case applies, the stage has no step in this round.
using PlanCase = base::Case<PlanFacts, Planner::Task>;

constexpr PlanCase kSaveCases[] = {
    // Nothing can be appended to the old file, and the new one will have the latest state.
    {"new file awaited", {awaits_new_file}, Planner::Task::kNothing},
    // The record lets the WAL give up its older segments.
    {"record due", {record_is_due}, Planner::Task::kSaveAndRecord},
    // A defragmentation frees the WAL's segments too, with or without a copy.
    {"defragmentation waits",
     {&PlanFacts::save_first, &PlanFacts::in_place},
     Planner::Task::kSaveAndRecord},
    // The file is too old, or the store needs to evict values.
    {"checkpoint due", {checkpoint_is_due}, Planner::Task::kSave},
    // Only rows that the file has can be moved or removed.
    {"reclaiming waits", {&PlanFacts::save_first}, Planner::Task::kSave},
};

constexpr PlanCase kReplaceCases[] = {
    // What has begun goes on in every round.
    {"copying", {&PlanFacts::copying}, Planner::Task::kRewrite},
    {"in place", {&PlanFacts::in_place}, Planner::Task::kDefragmentInPlace},
    // The operator may have removed the cause of the last failure, so there is no delay.
    {"client asks", {client_asks}, Planner::Task::kRewrite},
    // Checkpoints or a re-encryption cannot go on without it.
    {"new file needed",
     {needs_new_file, &PlanFacts::may_try_needed_rewrite},
     Planner::Task::kRewrite},
    // It returns space or replaces damaged pages, while the old file still serves.
    {"new file wanted",
     {wants_new_file, &PlanFacts::may_try_optional_rewrite},
     Planner::Task::kRewrite},
};

constexpr PlanCase kVerifyCases[] = {
    // A file that is being replaced is not worth the reads.
    {"verification due", {&PlanFacts::may_verify, keeps_file}, Planner::Task::kVerify},
};

constexpr PlanCase kReclaimingCases[] = {
    // Nor is it worth the writes.
    {"reclaiming due", {&PlanFacts::may_reclaim, keeps_file}, Planner::Task::kReclaim},
};

const PlanCase* find_plan_case(Planner::Stage stage, const PlanFacts& facts) {
  if (stage == Planner::Stage::kSave) return base::find_case(kSaveCases, facts);
  if (stage == Planner::Stage::kReplace) return base::find_case(kReplaceCases, facts);
  if (stage == Planner::Stage::kVerify) return base::find_case(kVerifyCases, facts);
  KEELSON_CHECK(stage == Planner::Stage::kReclaim, "the end of a round has no step");
  return base::find_case(kReclaimingCases, facts);
}

bool is_failure(Outcome outcome) {
  return StepResult{outcome}.failed();
}

}  // namespace

// --- Choosing a step ---

Planner::Task Planner::next(base::MonotonicTime now, const Observation& seen) {
  while (stage_ != Stage::kEnd) {
    const Stage stage = stage_;
    stage_ = static_cast<Stage>(static_cast<int>(stage) + 1);
    const Task task = choose(stage, now, seen);
    if (task != Task::kNothing) return task;
  }
  stage_ = Stage::kSave;
  return Task::kNothing;
}

Planner::Task Planner::choose(Stage stage, base::MonotonicTime now, const Observation& seen) {
  if (stage == Stage::kReplace && !busy()) {
    reasons_.defragment = seen.defragment;
    reasons_.reencrypt = seen.reencrypt;
    reasons_.damage = seen.damage;
  }
  PlanFacts facts;
  if (stage == Stage::kSave) facts.due = schedule_.due(now, seen.log);
  facts.reasons = reasons_;
  facts.copying = std::holds_alternative<Copying>(replacement_);
  facts.in_place = defragments_in_place();
  facts.save_first = save_first_;
  facts.may_try_needed_rewrite = now >= needed_rewrite_at_;
  facts.may_try_optional_rewrite = now >= optional_rewrite_at_;
  facts.may_verify = now >= verify_at_;
  facts.may_reclaim = now >= reclaim_at_;
  const PlanCase* chosen = find_plan_case(stage, facts);
  return chosen != nullptr ? chosen->outcome : Task::kNothing;
}

// --- What a step has come to ---

void Planner::report(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved) {
  KEELSON_CHECK(!StepResult{outcome}.suspended(), "a step is reported when it is over");
  switch (step.task) {
    case Task::kSave:
    case Task::kSaveAndRecord:
      return on_save(step, outcome, now, saved);
    case Task::kRewrite:
      return on_rewrite(step, outcome, now, saved);
    case Task::kVerify:
      verify_at_ = now + kInterval;
      return;
    case Task::kDefragmentInPlace:
    case Task::kReclaim:
      return on_reclaim(step, outcome, now);
    case Task::kNothing:
      KEELSON_CHECK(false, "a step has a task");
  }
}

void Planner::abandon_replacement() {
  replacement_ = KeepingFile();
  reasons_ = {};
}

void Planner::on_save(const Step& step, Outcome outcome, base::MonotonicTime now, uint64_t saved) {
  save_first_ = false;
  if (outcome == Outcome::kDone) {
    schedule_.on_saved(step.started);
    if (step.task != Task::kSave) schedule_.on_recorded(now, saved, step.wal_bytes);
    reclaim_at_ = {};
    return;
  }
  if (outcome == Outcome::kNeedsRewrite) reasons_.checkpoint = true;
  if (is_failure(outcome)) schedule_.on_failed(now, step.wal_bytes);
  // Either of these might ask for the same checkpoint again and again.
  if (defragments_in_place()) replacement_ = KeepingFile();
  reclaim_at_ = now + CheckpointSchedule::kRetryDelay;
}

void Planner::on_rewrite(const Step& step, Outcome outcome, base::MonotonicTime now,
                         uint64_t saved) {
  KEELSON_CHECK(!defragments_in_place(), "the file is replaced in one way at a time");
  const Copying* copying = std::get_if<Copying>(&replacement_);
  const Step first = copying != nullptr ? copying->first : step;
  if (outcome == Outcome::kMore) {
    replacement_ = Copying{first};
    return;
  }
  replacement_ = KeepingFile();
  if (outcome == Outcome::kDone) {
    needed_rewrite_at_ = optional_rewrite_at_ = {};
    on_save(first, outcome, now, saved);  // the new file is a recorded checkpoint
  } else if (is_failure(outcome)) {
    needed_rewrite_at_ = now + kRewriteRetryFactor * (now - first.started);
    optional_rewrite_at_ = std::max(needed_rewrite_at_, now + kRewriteRetryDelay);
    if (reasons_.checkpoint) on_save(step, outcome, now, saved);
    if (goes_on_in_place(reasons_, outcome)) replacement_ = InPlace();
    save_first_ = defragments_in_place();
  }
  // The next checkpoint and the next reclaiming find out whether they still need a new file.
  reasons_.checkpoint = false;
  reasons_.waste = false;
}

void Planner::on_reclaim(const Step& step, Outcome outcome, base::MonotonicTime now) {
  KEELSON_CHECK((step.task == Task::kDefragmentInPlace) == defragments_in_place(),
                "only a defragmentation reclaims while the file is being replaced");
  save_first_ = outcome == Outcome::kNeedsCheckpoint;
  const bool goes_on = save_first_ || outcome == Outcome::kMore;
  if (step.task == Task::kReclaim) {
    reasons_.waste = outcome == Outcome::kNeedsRewrite;
  } else if (!goes_on) {
    replacement_ = KeepingFile();
  }
  if (goes_on) {
    reclaim_at_ = now;
  } else {
    reclaim_at_ = now + (is_failure(outcome) ? CheckpointSchedule::kMaxAge : kInterval);
  }
}

}  // namespace keelson::native
