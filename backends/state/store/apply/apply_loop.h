// The threads that move the applier (applier.h), and what the log hands over to them.
//
// One thread at a time has the turn. That is the thread "apply"; a small commit is applied by the
// thread that committed it, if nobody has the turn (apply_here.cc). While the log recovers it is
// the thread that reads it. A store without threads (StoreOptions::stepped) is moved by step().
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "backends/state/store/apply/applier.h"
#include "backends/state/store/apply/work.h"
#include "backends/state/store/common.h"

namespace keelson::store {

class ApplyLoop {
 public:
  ApplyLoop(Common& common, Applier& applier) : common_(common), applier_(applier) {}

  // Until start(), while the log recovers, work is applied where it comes. An error means that
  // the recovered state cannot be served.
  absl::Status recovery_error();
  void start();
  void stop();  // once the log tells nothing any more
  // One round, in place of the thread; as Applier::move(). REQUIRES: StoreOptions::stepped.
  base::Duration step();

  // --- of the log's threads, whose calls come one at a time; both leave `work` empty ---

  void enqueue(std::vector<Work>& work);
  // False: nothing was done, and it is to be enqueued.
  bool apply_here(std::vector<Work>& work);

  // --- thread-safe ---

  bool running() const { return running_; }
  void wake();       // the thread looks for work
  void take_turn();  // likewise, and does what is done after each batch at least once

 private:
  bool take_work(std::vector<Work>& batch, base::Duration rest);
  void wait_for_memory() KEELSON_WITH_TURN;
  void run();

  Common& common_;
  Applier& applier_;

  base::Mutex recovery_mutex_;
  std::atomic<bool> running_{false};
  absl::Status recovery_error_ ABSL_GUARDED_BY(recovery_mutex_);

  base::Mutex queue_mutex_;
  std::condition_variable queue_wake_;
  std::vector<Work> queue_ ABSL_GUARDED_BY(queue_mutex_);
  bool sleeping_ ABSL_GUARDED_BY(queue_mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(queue_mutex_) = false;
  bool applying_ ABSL_GUARDED_BY(queue_mutex_) = false;  // somebody has the turn
  // The thread waits for the end of an apply_here().
  bool turn_wanted_ ABSL_GUARDED_BY(queue_mutex_) = false;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::store
