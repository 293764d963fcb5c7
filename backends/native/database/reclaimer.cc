#include "backends/native/database/reclaimer.h"

#include <algorithm>

#include "api/base/check.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/storage/crypt/envelope/envelope.h"

namespace keelson::native {

namespace {

// What the file would take with only the rows of `source`, in bytes.
uint64_t live_bytes(const backends::CheckpointSource& source, const FileContents& contents) {
  const backends::RowTotals keys = source.key_totals();
  const uint64_t overhead = bbolt::kElementSize + (contents.encrypted ? crypt::kEnvelopeBytes : 0);
  return static_cast<uint64_t>(keys.bytes) + static_cast<uint64_t>(keys.rows) * overhead;
}

absl::Status shared_file_error() {
  return absl::AbortedError(
      "another process may be reading the database file, as is assumed if it has another owner or "
      "is on a network file system");
}

}  // namespace

bool is_compacting(const backends::CheckpointSource& source) {
  return backends::find_row(source, backends::Bucket::kMeta, kScheduledCompactionRow) !=
         backends::find_row(source, backends::Bucket::kMeta, kFinishedCompactionRow);
}

ReclaimFacts Reclaimer::facts_of(const DatabaseFile& file,
                                 const backends::CheckpointSource& source) const {
  const FileContents& contents = *file.contents();
  const bbolt::FileState& pages = contents.pages;
  ReclaimFacts facts;
  facts.file_bytes = file.size();
  facts.live_bytes = live_bytes(source, contents);
  facts.leaf_bytes = pages.large.leaf_pages() * bbolt::kPageSize;
  facts.other_bytes = (pages.used_pages() - pages.large.leaf_pages()) * bbolt::kPageSize;
  facts.free_bytes = pages.free.count() * bbolt::kPageSize;
  facts.replaced_bytes = pages.replaced_pages * bbolt::kPageSize;
  facts.end_of_pages = pages.free.end() * bbolt::kPageSize;
  facts.compacted = ReclaimPass(source, false).compacted();
  facts.compacting = is_compacting(source);
  facts.needs_checkpoint = contents.outdated;
  facts.disk = disk_.level();
  facts.disk_room = static_cast<uint64_t>(std::max<int64_t>(disk_.left(), 0));
  facts.disk_margin = static_cast<uint64_t>(disk_.scale().margin());
  return facts;
}

StepResult Reclaimer::step(DatabaseFile& file, const backends::CheckpointSource& source,
                           PacedFile& out) {
  KEELSON_CHECK(file.contents() != nullptr, "only a file that can be changed is reclaimed");
  if (file_.lock() != file.rows()) {
    file_ = file.rows();
    plan_.on_new_file();
  }
  const ReclaimFacts facts = facts_of(file, source);
  if (!plan_.update(clock_.now(), facts)) return {};
  // Only now, since looking for readers takes system calls.
  const ReclaimDecision decision = plan_.decide(facts, file.may_free_pages());
  switch (decision.action) {
    case ReclaimAction::kBlocked:
      return {Outcome::kBlocked, shared_file_error()};
    case ReclaimAction::kRewrite:
      return {Outcome::kNeedsRewrite, shared_file_error()};
    case ReclaimAction::kCheckpoint:
      return {Outcome::kNeedsCheckpoint};
    case ReclaimAction::kBeginRemoval:
    case ReclaimAction::kBeginShrink:
      pass_.emplace(source, decision.action == ReclaimAction::kBeginShrink);
      plan_.on_done(decision.action);
      return continue_pass(decision, file, source, out);
    case ReclaimAction::kContinuePass:
      return continue_pass(decision, file, source, out);
    case ReclaimAction::kTruncate:
      return finish(decision.action, file.release_now(out, /*min_truncated=*/1));
    case ReclaimAction::kErase:
      return finish(decision.action, file.erase_free_pages(out));
    case ReclaimAction::kRelease:
      break;
  }
  return result_of(file.release_now(out, decision.min_truncated));
}

StepResult Reclaimer::continue_pass(const ReclaimDecision& decision, DatabaseFile& file,
                                    const backends::CheckpointSource& source, PacedFile& out) {
  KEELSON_CHECK(pass_.has_value(), "a pass has begun before it goes on");
  StepResult result = pass_->step(file, source, out, decision.pass_bytes);
  if (!result.done()) return result;
  if (pass_->done()) plan_.on_pass_finished();
  return result_of(file.release_now(out, decision.min_truncated));
}

StepResult Reclaimer::finish(ReclaimAction action, const absl::Status& status) {
  if (status.ok()) plan_.on_done(action);
  return result_of(status);
}

StepResult Reclaimer::result_of(const absl::Status& status) const {
  if (!status.ok()) return StepResult::of(status);
  return {busy() ? Outcome::kMore : Outcome::kDone};
}

}  // namespace keelson::native
