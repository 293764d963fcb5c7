// The checkpoint thread's work on the database file besides checkpoints: reclaiming space,
// defragmentation and re-encryption.

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <utility>

#include "api/base/status.h"
#include "backends/native/database/checkpointer.h"

namespace keelson::native {

using base::IoError;

namespace {
// How long re-encryption waits for its empty entry before it proposes another.
constexpr base::Duration kExtensionInterval = std::chrono::seconds(1);
// Between two looks at a file that needs no reclaiming, or after a step that failed.
constexpr base::Duration kReclaimInterval = std::chrono::milliseconds(200);
}  // namespace

// --- Space ---

absl::Status Checkpointer::reclaim_step() {
  const auto step = [this] {
    return parts_.database.reclaim({disk_.room(), disk_space() != backends::DiskSpace::kEnough});
  };
  absl::Status status = step();
  if (absl::IsUnavailable(status) && save(/*record=*/false).ok()) status = step();
  measure_disk();
  return status;
}

void Checkpointer::reclaim_space() {
  const base::MonotonicTime now = parts_.system.clock.now();
  if (now < next_reclaim_) return;
  const absl::Status status = reclaim_step();
  if (status.ok() && parts_.database.reclaimer().busy()) return wake();
  const bool shared = absl::IsAborted(status);
  const bool failed = !status.ok() && !absl::IsFailedPrecondition(status) && !shared;
  next_reclaim_ = now + (failed ? CheckpointSchedule::kMaxAge : kReclaimInterval);
  if (shared && disk_.tight() && now >= next_shared_warning_) {
    next_shared_warning_ = now + std::chrono::minutes(1);
  } else if (!absl::IsInternal(status)) {
    return;
  }
  KEELSON_LOG(parts_.system.logger, kWarn, "failed to reclaim space in the database file",
              {"error", base::error_text(status)});
}

IoError Checkpointer::defragment_in_place() {
  if (IoError error = save(); !error.ok()) return error;
  parts_.database.reclaimer().defragment();
  while (parts_.database.reclaimer().busy()) {
    if (!while_rewriting()) return {ECANCELED, "a defragmentation"};
    const absl::Status status = reclaim_step();
    if (absl::IsUnavailable(status)) return {EAGAIN, base::error_text(status)};
    if (!status.ok()) return {ENOSPC, base::error_text(status) + ", and a copy does not fit"};
  }
  return {};
}

void Checkpointer::rewrite_if_useful() {
  const base::MonotonicTime now = parts_.system.clock.now();
  const bool damaged = parts_.database.scrub();
  bool useful = damaged;
  if (now < next_optional_rewrite_) return;
  if (!useful && now >= next_waste_check_) {
    next_waste_check_ = now + CheckpointSchedule::kMaxAge;
    useful = parts_.database.wasteful();
  }
  // An unreadable value has been reported by the store.
  if (useful && rewrite_and_log().code == ENOSPC && damaged) parts_.on_damage();
}

void Checkpointer::defragment_now() {
  base::Lock lock(mutex_);
  std::vector<Defragmentation> asked = std::exchange(defragmentations_, {});
  if (asked.empty()) return;
  lock.unlock();
  IoError error = rewrite();
  if (error.code == ENOSPC) error = defragment_in_place();
  if (!error.ok()) log_failure(error);
  lock.lock();
  if (error.code == EAGAIN && running_ &&
      parts_.system.clock.now() - asked.front().asked < kStateTimeout) {
    // Those that came meanwhile stand behind the older ones.
    std::move(defragmentations_.begin(), defragmentations_.end(), std::back_inserter(asked));
    defragmentations_ = std::move(asked);
    return;
  }
  lock.unlock();
  const model::Error answer = error.ok()                ? model::Error::kNone
                              : error.code == EAGAIN    ? model::Error::kTimeout
                              : error.code == ECANCELED ? model::Error::kStopped
                                                        : model::Error::kNotReclaimed;
  for (Defragmentation& each : asked) std::move(each.done)(answer);
  lock.lock();
}

// --- Re-encryption ---

void Checkpointer::reencrypt() {
  const bool begins = !parts_.encryption.reencrypting();
  const absl::StatusOr<LogEncryption::Step> next =
      parts_.encryption.next_step(parts_.applied(), parts_.files.oldest());
  if (!next.ok() && next.status() != reencryption_status_) {
    KEELSON_LOG(parts_.system.logger, kWarn, "failed to finish re-encryption; retrying",
                {"error", base::error_text(next.status())});
  }
  reencryption_status_ = next.status();
  parts_.encryption.report_progress(next.ok() ? take_step(*next, begins)
                                              : "old WAL segments cannot be removed: " +
                                                    base::error_text(next.status()));
}

std::string Checkpointer::take_step(LogEncryption::Step step, bool begins) {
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
      return rewrite_with_current_keys();
    case LogEncryption::Step::kRemoveSegments: {
      // After a failure, nothing else tries again until the next checkpoint.
      bool more = false;
      const IoError error = parts_.files.remove_released(more);
      if (!error.ok()) return "old WAL segments cannot be removed: " + error.text();
      return "old WAL segments are being removed, which first needs disk space for a WAL record";
    }
  }
  return "";
}

// A proposal is lost without a leader or disk space, and an idle cluster makes no other.
std::string Checkpointer::commit_segment_start() {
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

std::string Checkpointer::rewrite_with_current_keys() {
  const auto progress = [this] {
    return rewrite_error_.empty() ? "the database file is being rewritten"
                                  : "the database file cannot be rewritten: " + rewrite_error_;
  };
  if (parts_.system.clock.now() < next_rewrite_) return progress();
  parts_.encryption.report_progress(progress());  // it may take minutes
  const IoError error = rewrite_and_log();
  if (error.code == EAGAIN)
    return "the database file is rewritten when the running compaction ends";
  if (!error.ok()) return progress();
  parts_.database.close_replaced_at_once();  // it holds what must be gone when this is reported
  parts_.encryption.on_checkpoint_saved();
  return progress();
}

}  // namespace keelson::native
