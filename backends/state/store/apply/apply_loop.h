// The queue from the log to the Applier, and the worker "apply" that empties it.
//
// This class decides who holds the apply lock:
//   - during recovery, the thread that replays the log;
//   - afterwards the worker, from taking a batch until all of it is applied;
//   - for a small batch, the log's own thread, if the worker is idle and nothing is queued. That
//     saves a wake-up on an idle store (apply_here.cc).
//
// The worker waits for two things, each between its steps:
//   - for the lock, while the log's thread has it. That thread wakes it.
//   - for memory, with the rest of its batch (Eviction::must_wait()). It keeps the lock, and runs
//     rounds without entries, which evict the values that a checkpoint has saved.
//
// Work is applied in the order of submission. Checked: one thread at a time holds the lock (by
// EngineSlot), and the loop starts once.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "api/base/worker.h"
#include "backends/state/store/apply/applier.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/environment.h"

namespace keelson::store {

class ApplyLoop {
 public:
  ApplyLoop(const Environment& env, EngineSlot& slot, Applier& applier);

  // For the store's owner.

  absl::Status start();  // ends the recovery, or returns recovery_error()
  // Ends the worker, and applies what is queued. REQUIRES: the member and its log have stopped.
  void stop();

  // For the log's listener, one call at a time. Both take the work out of `batch`.

  void enqueue(std::vector<Work>& batch);
  // Applies the batch on the calling thread. False, without any effect, if it must be enqueued.
  bool apply_here(std::vector<Work>& batch);

  // Thread-safe.

  // Why the recovered state cannot be served.
  absl::Status recovery_error();
  bool running() const { return running_; }  // the recovery has ended
  void wake() { worker_.wake(); }            // see WakeApplier
  // Fails the requests that have exceeded the request timeout, of queued entries and of the
  // worker's batch. The entries stay.
  void expire(base::MonotonicTime now);

 private:
  struct SharedRequest;
  enum class Holder : uint8_t {
    kNobody,
    kWorker,
    kLogThread,
    kLogThreadBeforeWorker,  // the worker waits, and is next
  };

  base::Duration step();
  bool take_batch();
  void share_requests();
  base::Duration apply_batch() KEELSON_APPLY_LOCKED;
  void release_lock();

  const Environment env_;
  EngineSlot& slot_;
  Applier& applier_;

  base::Mutex recovery_mutex_;
  std::atomic<bool> running_{false};
  absl::Status recovery_error_ ABSL_GUARDED_BY(recovery_mutex_);

  base::Mutex mutex_;
  std::vector<Work> queue_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<SharedRequest>> applying_ ABSL_GUARDED_BY(mutex_);
  // The worker's from the start, so that apply_here() does nothing before its first step.
  Holder holder_ ABSL_GUARDED_BY(mutex_) = Holder::kWorker;

  // The worker's. Between its steps, entries are here only while they wait for memory.
  std::vector<Work> batch_;
  base::Worker worker_;
};

}  // namespace keelson::store
