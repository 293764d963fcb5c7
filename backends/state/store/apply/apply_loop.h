// The queue from the log to the Applier, and the thread "apply" that empties it.
//
// This class decides who holds the apply lock:
//   - during recovery, the thread that replays the log;
//   - afterwards the apply thread, or step()'s caller in a simulation;
//   - for a small batch, the log's own thread, if the apply thread is idle and nothing is queued.
//     That saves a wake-up on an idle store (apply_here.cc).
//
// Work is applied in the order of submission. Checked: one thread at a time holds the lock (by
// EngineSlot), and the loop starts once.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "backends/state/store/apply/applier.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/environment.h"

namespace keelson::store {

class ApplyLoop {
 public:
  ApplyLoop(const Environment& env, EngineSlot& slot, Applier& applier)
      : env_(env), slot_(slot), applier_(applier) {}

  // For the store's owner.

  absl::Status start();  // ends the recovery, or returns recovery_error()
  // Applies what is queued, and ends the thread. REQUIRES: the log has stopped.
  void stop();
  base::Duration step();  // see RunningStore::step()

  // For the log's listener, one call at a time. Both take the work out of `batch`.

  void enqueue(std::vector<Work>& batch);
  // Applies the batch on the calling thread. False, without any effect, if it must be enqueued.
  bool apply_here(std::vector<Work>& batch);

  // Thread-safe.

  // Why the recovered state cannot be served.
  absl::Status recovery_error();
  bool running() const { return running_; }  // the recovery has ended
  void wake();                               // see WakeApplier
  // Fails the requests that have exceeded the request timeout, of queued entries and of the apply
  // thread's batch. The entries stay.
  void expire(base::MonotonicTime now);

 private:
  struct SharedRequest;

  void share_requests(std::vector<Work>& batch);
  bool take_batch(std::vector<Work>& batch, base::Duration timeout);
  void wait_for_memory() KEELSON_APPLY_LOCKED;
  base::Duration run_batch(std::vector<Work>& batch) KEELSON_APPLY_LOCKED;
  void run();

  const Environment env_;
  EngineSlot& slot_;
  Applier& applier_;

  base::Mutex recovery_mutex_;
  std::atomic<bool> running_{false};
  absl::Status recovery_error_ ABSL_GUARDED_BY(recovery_mutex_);

  base::Mutex mutex_;
  std::condition_variable changed_;
  std::vector<Work> queue_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<SharedRequest>> applying_ ABSL_GUARDED_BY(mutex_);
  bool round_due_ ABSL_GUARDED_BY(mutex_) = false;
  bool sleeping_ ABSL_GUARDED_BY(mutex_) = false;  // the apply thread needs a notification
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  // A thread holds the apply lock. It is first released when the apply thread waits for work.
  bool locked_ ABSL_GUARDED_BY(mutex_) = true;
  bool lock_wanted_ ABSL_GUARDED_BY(mutex_) = false;  // the apply thread waits for apply_here()
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::store
