#include "backends/native/database/reclaim_plan.h"

#include <algorithm>
#include <optional>

#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::native {

namespace {

// What the table needs to know.
struct ReclaimSituation {
  bool shared = false;  // another process may be reading the file
  bool worth_a_copy = false;
  bool pass_under_way = false;
  bool needs_checkpoint = false;
  std::optional<ReclaimAction> planned;  // next
};

bool anything_is_planned(const ReclaimSituation& now) {
  return now.planned.has_value();
}
template <ReclaimAction kAction>
bool is_planned(const ReclaimSituation& now) {
  return now.planned == kAction;
}

constexpr base::Case<ReclaimSituation, ReclaimAction> kReclaimCases[] = {
    // A new file leaves the reader its old one.
    {"shared and wasteful",
     {&ReclaimSituation::shared, &ReclaimSituation::worth_a_copy},
     ReclaimAction::kRewrite},
    // Reusing pages could tear the reader's copy.
    {"shared", {&ReclaimSituation::shared}, ReclaimAction::kBlocked},
    // Rows leave the file in the order of one pass, or etcd would miscount versions.
    {"pass under way", {&ReclaimSituation::pass_under_way}, ReclaimAction::kContinuePass},
    // The schedule or a client has asked for these.
    {"removal planned", {is_planned<ReclaimAction::kBeginRemoval>}, ReclaimAction::kBeginRemoval},
    {"shrink planned", {is_planned<ReclaimAction::kBeginShrink>}, ReclaimAction::kBeginShrink},
    // The small buckets may lie at the end of the file, and only a checkpoint moves them.
    {"small buckets not moved",
     {anything_is_planned, &ReclaimSituation::needs_checkpoint},
     ReclaimAction::kCheckpoint},
    // A shrink has emptied the end of the file.
    {"truncation planned", {is_planned<ReclaimAction::kTruncate>}, ReclaimAction::kTruncate},
    // After a defragmentation, etcd's file has no deleted values either.
    {"erasure planned", {is_planned<ReclaimAction::kErase>}, ReclaimAction::kErase},
    // Nothing is planned, so update() has found pages to give up.
    {"unused pages", {base::otherwise}, ReclaimAction::kRelease},
};

bool disk_is_low(const ReclaimFacts& file) {
  return file.disk >= DiskLevel::kLow;
}

}  // namespace

void ReclaimPlan::on_new_file() {
  schedule_ = ReclaimSchedule(slack_, quota_);
  pass_under_way_ = false;
}

void ReclaimPlan::defragment() {
  pass_under_way_ = false;
  planned_ = {ReclaimAction::kBeginRemoval, ReclaimAction::kBeginShrink, ReclaimAction::kTruncate,
              ReclaimAction::kErase};
}

bool ReclaimPlan::update(base::MonotonicTime now, const ReclaimFacts& file) {
  if (busy()) return true;
  const ReclaimSchedule::Due due = schedule_.due(now, {.live = file.live_bytes,
                                                       .leaves = file.leaf_bytes,
                                                       .free = file.free_bytes,
                                                       .compacted = file.compacted,
                                                       .room = file.disk_room,
                                                       .disk_low = disk_is_low(file)});
  if (due == ReclaimSchedule::Due::kRemove) planned_ = {ReclaimAction::kBeginRemoval};
  if (due == ReclaimSchedule::Due::kShrink)
    planned_ = {ReclaimAction::kBeginShrink, ReclaimAction::kTruncate};
  if (busy()) return true;
  // Those of a checkpoint are few, and the checkpoint after the next frees them at no cost.
  if (file.replaced_bytes > slack_ / 8) return true;
  return file.file_bytes >= file.end_of_pages + min_truncated(file);
}

ReclaimDecision ReclaimPlan::decide(const ReclaimFacts& file, bool may_change) const {
  ReclaimSituation situation;
  situation.shared = !may_change;
  situation.worth_a_copy = is_worth_a_copy(file);
  situation.pass_under_way = pass_under_way_;
  situation.needs_checkpoint = file.needs_checkpoint;
  if (!planned_.empty()) situation.planned = planned_.front();
  const auto& chosen = base::select_case(kReclaimCases, situation);
  // Small enough for the disk's reserve, and so that checkpoints come in between.
  const uint64_t pass_bytes = disk_is_low(file) ? slack_ / 24 + 1 : slack_ / 6;
  return {chosen.name, chosen.outcome, pass_bytes, min_truncated(file)};
}

void ReclaimPlan::on_done(ReclaimAction action) {
  KEELSON_CHECK(!pass_under_way_, "a pass ends before the next action");
  KEELSON_CHECK(!planned_.empty(), "only a planned action is reported");
  KEELSON_CHECK(planned_.front() == action, "actions are done in the order of the plan");
  planned_.pop_front();
  pass_under_way_ = action == ReclaimAction::kBeginRemoval || action == ReclaimAction::kBeginShrink;
}

void ReclaimPlan::on_pass_finished() {
  KEELSON_CHECK(pass_under_way_, "a pass ends once");
  pass_under_way_ = false;
}

uint64_t ReclaimPlan::min_truncated(const ReclaimFacts& file) const {
  return disk_is_low(file) ? slack_ / 32 + 1 : slack_;
}

// Whether a copy would free enough, and leaves the disk with space.
bool ReclaimPlan::is_worth_a_copy(const ReclaimFacts& file) const {
  if (file.compacting) return false;  // the copy would have the rows that are about to go
  const uint64_t taken = file.leaf_bytes + file.other_bytes + file.replaced_bytes;
  const uint64_t in_file = std::min(taken, file.file_bytes);
  const uint64_t size = in_file - std::min(in_file, slack_);
  const uint64_t copy = file.live_bytes + file.other_bytes;
  const uint64_t needed = copy + file.disk_margin;
  if (file.disk_room < needed) return false;
  // Sooner if the new file fits now, but would not once the old one has doubled.
  const bool last_chance = file.disk_room < needed + copy;
  return size > (last_chance ? copy + copy / 2 : 2 * copy);
}

}  // namespace keelson::native
