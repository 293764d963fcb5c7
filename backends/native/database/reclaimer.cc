#include "backends/native/database/reclaimer.h"

#include <algorithm>

#include "backends/storage/crypt/envelope/envelope.h"

namespace keelson::native {

uint64_t live_bytes(const backends::CheckpointSource& source, const FileContents& contents) {
  const backends::RowTotals keys = source.key_totals();
  const uint64_t overhead = bbolt::kElementSize + (contents.encrypted ? crypt::kEnvelopeBytes : 0);
  return static_cast<uint64_t>(keys.bytes) + static_cast<uint64_t>(keys.rows) * overhead;
}

void Reclaimer::defragment() {
  pass_.reset();
  todo_ = {Task::kRemove, Task::kShrink, Task::kTruncate, Task::kErase};
}

void Reclaimer::plan(const DatabaseFile& file, const backends::CheckpointSource& source,
                     const DiskBudget::State& disk) {
  const bbolt::FileState& pages = file.contents()->pages;
  const ReclaimSchedule::Due due =
      schedule_->due(clock_.now(), {.live = live_bytes(source, *file.contents()),
                                    .leaves = pages.large.leaf_pages() * bbolt::kPageSize,
                                    .free = pages.free.count() * bbolt::kPageSize,
                                    .compacted = ReclaimPass(source, false).compacted(),
                                    .room = disk.room,
                                    .disk_low = disk.low});
  if (due == ReclaimSchedule::Due::kRemove) todo_ = {Task::kRemove};
  if (due == ReclaimSchedule::Due::kShrink) todo_ = {Task::kShrink, Task::kTruncate};
}

StepResult Reclaimer::finish(Task task, DatabaseFile& file, PacedFile& out) {
  if (file.contents()->outdated) return {Outcome::kNeedsCheckpoint};  // moves the small buckets
  const absl::Status error =
      task == Task::kTruncate ? file.release_now(out, 1) : file.erase_free_pages(out);
  if (!error.ok()) return StepResult::of(error);
  todo_.pop_front();
  return {busy() ? Outcome::kMore : Outcome::kDone};
}

StepResult Reclaimer::step(DatabaseFile& file, const backends::CheckpointSource& source,
                           PacedFile& out, const DiskBudget::State& disk) {
  const uint64_t slack = options_.file_slack_bytes;
  if (file_.lock() != file.rows()) {
    file_ = file.rows();
    schedule_.emplace(slack, options_.quota_bytes);
    pass_.reset();
  }
  if (!busy()) plan(file, source, disk);
  const bbolt::FileState& pages = file.contents()->pages;
  // Those of a checkpoint are few, and the checkpoint after the next frees them at no cost.
  const bool releases = pages.replaced_pages * bbolt::kPageSize > slack / 8;
  const uint64_t min_truncated = disk.low ? slack / 32 + 1 : slack;
  const bool truncates = file.size() >= pages.free.end() * bbolt::kPageSize + min_truncated;
  if (!busy() && !releases && !truncates) return {};
  if (!file.may_free_pages()) {
    return {Outcome::kBlocked,
            absl::AbortedError("another process may be reading the database file, as is assumed "
                               "if it has another owner or is on a network file system")};
  }
  if (!pass_ && !todo_.empty()) {
    if (todo_.front() > Task::kShrink) return finish(todo_.front(), file, out);
    pass_.emplace(source, todo_.front() == Task::kShrink);
    todo_.pop_front();
  }
  if (pass_) {
    // Small enough for the disk's reserve, and so that checkpoints come in between.
    StepResult result = pass_->step(file, source, out, disk.low ? slack / 24 + 1 : slack / 6);
    if (!result.done()) return result;
    if (pass_->done()) pass_.reset();
  }
  const absl::Status error = file.release_now(out, min_truncated);
  return error.ok() && busy() ? StepResult{Outcome::kMore} : StepResult::of(error);
}

}  // namespace keelson::native
