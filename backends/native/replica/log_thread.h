// The worker `log`, and the only way to its Replica.
#pragma once

#include <memory>

#include "absl/functional/any_invocable.h"
#include "api/base/done.h"
#include "api/base/worker.h"
#include "backends/native/replica/replica_parts.h"

namespace keelson::native {

class Replica;
struct ReplicaStart;

class LogThread {
 public:
  using Task = absl::AnyInvocable<void(Replica&) &&>;

  // Both outlive it.
  LogThread(base::Threads& threads, const base::Clock& clock);
  ~LogThread();

  // --- For the owner, on one thread and in this order. See the methods of Replica. ---

  // Creates the replica, and runs its first turn on the calling thread.
  void begin(const ReplicaParts& parts, ReplicaStart start);
  void start();
  // Ends the worker. From here on, turns run on the calling thread again.
  void drain();
  void stop();

  // --- Thread-safe and non-blocking. Before begin(), inputs wait. ---

  // Runs `task` in the next turn, after the messages that have arrived and before the proposals.
  void post(Task task);
  // Finds the index for a linearizable read.
  void read_barrier(base::Done<backends::BarrierReply> done);
  node::Inbox& inbox() { return channel_.inbox; }
  RaftStatus status() const { return channel_.status.get(); }
  // The last entry that the store has applied.
  Index applied() const { return channel_.applied.load(std::memory_order_acquire); }
  void set_applied(Index index) { channel_.applied.store(index, std::memory_order_release); }

  // For a test that runs the workers on its own thread, between their steps. REQUIRES: begun.
  const core::Raft& raft_for_test() const;

 private:
  base::Duration step();

  const base::Clock& clock_;
  ReplicaChannel channel_;
  std::unique_ptr<Replica> replica_;
  base::Worker worker_;
};

}  // namespace keelson::native
