// Keeps this instance live in the table `instances`, and notices a takeover by another process.
//
// The maintenance thread writes the heartbeats between its tasks, which saves a connection. A task
// may wait for a lock, or scan a large table, for longer than an instance stays live. A thread of
// this class then writes them, on a connection that it closes when the task has ended.
#pragma once

#include <atomic>
#include <memory>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "api/base/waiter.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/instance_registry.h"
#include "backends/sql/log/progress.h"
#include "backends/sql/log/proposal_queue.h"
#include "backends/sql/log/repeated.h"

namespace keelson::sql {

// start() and stop() are the owner's; the other methods are thread-safe.
class Heartbeat {
 public:
  Heartbeat(const Environment& env, Progress& progress, ProposalQueue& queue,
            InstanceRegistry& registry)
      : env_(env), progress_(progress), queue_(queue), registry_(registry) {}

  // Starts no thread for an exclusive database, where nobody reads the heartbeats.
  void start();
  // Idempotent.
  void stop();

  // kConnectionLost if `session` does not lead to the verified server. REQUIRES: no transaction.
  absl::Status write_if_due(Session& session);
  void postpone(base::MonotonicTime until) { next_due_ = until.since_start; }
  // Whether the maintenance thread is in a task.
  void set_maintenance_busy(bool busy) { maintenance_busy_ = busy; }

 private:
  void run();
  absl::Status write_beside_maintenance();
  base::MonotonicTime next_due() const { return {next_due_.load()}; }

  const Environment& env_;
  Progress& progress_;
  ProposalQueue& queue_;
  InstanceRegistry& registry_;
  base::Mutex write_mutex_;  // held for a whole heartbeat
  base::MonotonicTime skips_until_ ABSL_GUARDED_BY(write_mutex_);
  std::atomic<base::Duration> next_due_{base::Duration(0)};
  std::atomic<bool> maintenance_busy_{false};

  // The thread's.
  std::unique_ptr<Session> session_;
  Repeated failures_;

  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
