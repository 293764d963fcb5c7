// The backups of a server: the threads that run the archiver and the full backups, their metrics,
// and requests for a backup. Nothing here ever delays a write. See docs/operating/backup.md.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/base/mutex.h"
#include "api/model/backup.h"
#include "backends/transfer/backup/server/archiver.h"
#include "backends/transfer/backup/server/change_buffer.h"
#include "backends/transfer/backup/server/context.h"
#include "backends/transfer/backup/server/full_scheduler.h"
#include "backends/transfer/backup/server/start_review.h"

namespace keelson::backup {

// Thread-safe, except for the constructor, start() and stop().
class Service final : public model::Backups {
 public:
  // Registers the metrics, which must not be read after the service is destroyed.
  Service(Options options, const Dependencies& dependencies);
  ~Service() override { stop(); }

  // Must receive all of the store's events.
  model::EventSink& sink() { return buffer_; }
  // For use before start(). REQUIRES: Options::place.
  StartReview start_review();
  // REQUIRES: the store has recovered.
  void start();
  // Archives the last changes, unless that takes more than a few seconds. Abandons a full backup
  // unless they need it. Call it before the store stops. Idempotent. False if a thread hangs in the
  // file system: the destructor would then wait for it, so the process should exit instead.
  bool stop();

  // With the commands that an operator can choose between.
  model::MissingWrites describe(const MissingWrites& missing) const;
  model::BackupStatus status() const override;
  void back_up_now(base::Done<absl::StatusOr<model::FullBackup>> done) override;

 private:
  using Request = base::Done<absl::StatusOr<model::FullBackup>>;

  void add_gauges();
  void on_buffer_filled();
  void start_thread(const char* name, std::function<void()> body);
  void run_clock();
  void run_archiver();
  // Leaves the requests in `waiting` until this member is the writer.
  void archive(std::vector<Request>& waiting);
  void run_full_backups();
  void finish_full_backups();
  // Since a time in a BackupStatus, or since the start if that is 0.
  base::Duration age(int64_t time_ms) const;

  const Context context_;
  const absl::Time started_;
  ChangeBuffer buffer_;
  Archiver archiver_;
  FullScheduler scheduler_;

  mutable base::Mutex mutex_;
  std::condition_variable wake_archiver_, wake_full_, wake_on_stop_;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  bool archiving_ ABSL_GUARDED_BY(mutex_) = false;  // its thread has not ended
  bool owes_full_ ABSL_GUARDED_BY(mutex_) = false;  // at shutdown, for the changes to be restorable
  int running_ ABSL_GUARDED_BY(mutex_) = 0;         // threads
  bool filled_ ABSL_GUARDED_BY(mutex_) = false;     // the buffer holds a whole segment
  bool stepped_ ABSL_GUARDED_BY(mutex_) = false;    // the archiver, since the scheduler's last step
  // Requests wait for the archiver to take over the timeline, and then for the backup.
  std::vector<Request> new_requests_ ABSL_GUARDED_BY(mutex_);
  std::vector<Request> ready_requests_ ABSL_GUARDED_BY(mutex_);
  std::optional<Tip> tip_ ABSL_GUARDED_BY(mutex_);
  std::string location_ ABSL_GUARDED_BY(mutex_);
  std::vector<MissingWrites> missing_writes_ ABSL_GUARDED_BY(mutex_);
  bool active_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status archive_status_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime last_contact_ ABSL_GUARDED_BY(mutex_);  // the last step that succeeded
  std::vector<std::unique_ptr<base::Thread>> threads_;        // last, so that they are joined first
};

}  // namespace keelson::backup
