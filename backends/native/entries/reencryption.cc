#include "backends/native/entries/reencryption.h"

#include <chrono>

#include "api/base/status.h"

namespace keelson::native {

namespace {
// How long re-encryption waits for its empty entry before it proposes another.
constexpr base::Duration kExtensionInterval = std::chrono::seconds(1);
}  // namespace

bool Reencryption::step(Index applied) {
  if (!parts_.encryption.configured()) return false;
  const bool begins = !parts_.encryption.reencrypting();
  const absl::StatusOr<LogEncryption::Step> next =
      parts_.encryption.next_step(applied, parts_.files.oldest());
  if (!next.ok() && next.status() != status_) {
    KEELSON_LOG(parts_.system.logger, kWarn, "failed to finish re-encryption; retrying",
                {"error", base::error_text(next.status())});
  }
  status_ = next.status();
  parts_.encryption.report_progress(next.ok() ? take(*next, begins)
                                              : "old WAL segments cannot be removed: " +
                                                    base::error_text(next.status()));
  return next.ok() && *next == LogEncryption::Step::kCheckpoint;
}

void Reencryption::on_rewritten() {
  rewrite_problem_.clear();
  parts_.encryption.on_checkpoint_saved();
}

void Reencryption::on_rewrite_failed(const absl::Status& error) {
  rewrite_problem_ = "cannot be rewritten: " + base::error_text(error);
}

std::string Reencryption::take(LogEncryption::Step step, bool begins) {
  switch (step) {
    case LogEncryption::Step::kNone:
      break;
    case LogEncryption::Step::kEndSegment:
      if (begins) {
        KEELSON_LOG(parts_.system.logger, kInfo, "re-encrypting stored data with the current keys");
      }
      parts_.end_segment();
      next_extension_ = parts_.system.clock.now() + kExtensionInterval;
      return "a new WAL segment has to be started, which needs free disk space";
    case LogEncryption::Step::kCommitEntry:
      return commit_segment_start();
    case LogEncryption::Step::kCheckpoint:
      return "the database file " +
             (rewrite_problem_.empty() ? "is being rewritten" : rewrite_problem_);
    case LogEncryption::Step::kRemoveSegments: {
      // After a failure, nothing else tries again until the next checkpoint.
      bool more = false;
      const absl::Status error = parts_.files.remove_released(more);
      if (!error.ok()) return "old WAL segments cannot be removed: " + base::error_text(error);
      return "old WAL segments are being removed, which first needs disk space for a WAL record";
    }
  }
  return "";
}

// A proposal is lost without a leader or disk space, and an idle cluster makes no other.
std::string Reencryption::commit_segment_start() {
  if (!parts_.has_leader())
    return "this member has no leader; re-encryption continues when it is part of a quorum again";
  const Index first = parts_.encryption.segment_start();
  if (const base::MonotonicTime now = parts_.system.clock.now(); now >= next_extension_) {
    next_extension_ = now + kExtensionInterval;
    parts_.extend_log(first);
  }
  return "log entry " + std::to_string(first.value()) +
         " has to be committed and applied, which needs a quorum with free disk space";
}

}  // namespace keelson::native
