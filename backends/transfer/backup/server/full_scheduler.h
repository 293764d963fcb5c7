// Decides when a full backup is due, takes it, and applies retention. One is due by the schedule,
// after a gap, after the encryption keys have changed, and if the newest point cannot be restored.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/base/mutex.h"
#include "api/model/backup.h"
#include "backends/transfer/backup/server/pruner.h"
#include "backends/transfer/backup/server/timeline_writer.h"

namespace keelson::backup {

// step() is called by one thread and blocks on the destination; the rest is thread-safe.
class FullScheduler {
 public:
  explicit FullScheduler(const Context& context);

  struct Step {
    const Tip& tip;
    const std::string& location;  // see Options::location
    bool active;                  // this member writes the timeline
    bool requested;               // a backup is taken even if none is due
    // Called if a backup was taken or has failed, before the slow part of retention.
    absl::FunctionRef<void(const absl::StatusOr<model::FullBackup>&)> on_result;
    absl::FunctionRef<bool()> idle;  // retention is postponed once this is false
  };
  void step(const Step& step);

  // For a destination that is full: applies the retention limits as if one more backup had been
  // taken, and deletes unfinished ones. That includes the store's earlier timelines.
  void make_room(const std::string& location, absl::FunctionRef<bool()> idle);

  // Whether every point from the newest full backup to the head can be restored.
  bool has_backup(const Tip& tip) const;
  // The value for Head::broken_at, by which the other members learn of a lost file.
  absl::Time broken_at(const std::string& timeline) const;
  // Fills in `full`, `overdue` and the newest restore point, and `error` if there is one.
  void report(const std::optional<Tip>& tip, model::BackupStatus& out) const;

 private:
  absl::Status refresh(const std::string& timeline);
  absl::Status check(const Step& step);
  bool is_due(const Tip& tip);
  absl::Time due(const Tip& tip) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool chained(const Tip& tip) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Not counting backups that a wrong clock has dated in the future.
  std::optional<absl::Time> newest_time() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void back_up(const Step& step);
  Pruner pruner(const Tip& tip, absl::FunctionRef<bool()> idle) const;
  void note_retention(const absl::Status& status);
  void note_failure(const absl::Status& status);

  const Context& context_;
  base::MonotonicTime next_refresh_, next_check_, next_content_check_, next_attempt_;
  base::Duration backoff_{0};
  std::optional<FullName> damaged_;  // although its manifest and size are right
  std::string encryption_;           // Manifest::encryption of the newest full backup

  mutable base::Mutex mutex_;
  std::string timeline_ ABSL_GUARDED_BY(mutex_);
  std::vector<FullEntry> fulls_ ABSL_GUARDED_BY(mutex_);  // the complete ones of that timeline
  absl::Time broken_at_ ABSL_GUARDED_BY(mutex_) = absl::InfinitePast();  // see Head::broken_at
  bool keys_changed_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Time last_current_ ABSL_GUARDED_BY(mutex_);  // when no backup was due, or the start
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::backup
