// A thread and a connection that wait for other instances' notifications.
#pragma once

#include <memory>

#include "api/base/waiter.h"
#include "backends/sql/log/instance_registry.h"
#include "backends/sql/log/progress.h"
#include "backends/sql/log/proposal_queue.h"

namespace keelson::sql {

// The methods are the owner's.
class NotificationLoop {
 public:
  NotificationLoop(const Environment& env, const Progress& progress, ProposalQueue& queue,
                   InstanceRegistry& registry)
      : env_(env), progress_(progress), queue_(queue), registry_(registry) {}

  // REQUIRES: Database::notifies().
  void start();
  void request_stop() { waiter_.stop(); }
  void join() { thread_.reset(); }

 private:
  void run();

  const Environment& env_;
  const Progress& progress_;
  ProposalQueue& queue_;
  InstanceRegistry& registry_;
  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::sql
