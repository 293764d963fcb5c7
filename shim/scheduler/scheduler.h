// Shares an overloaded member among its callers (docs/operating/quotas.md).
//
// It acts before the store sees a request, so members and instances need not agree on it. Lease
// keep-alives, watch events, Raft and administrative requests never pass through it.
//
// Thread-safe and non-blocking.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "api/base/executor.h"
#include "api/base/peer.h"
#include "api/base/runtime.h"
#include "shim/scheduler/lane.h"

namespace keelson::scheduler {

// Whose share a request uses. Points into its arguments.
struct Caller {
  // `user` is empty for an anonymous request.
  Caller(std::string_view user, const base::Peer& peer);

  std::string_view name;
  CallerId id;
};

// What a request asks of the store.
struct Work {
  bool writes = false;
  std::string_view key;  // the first that it names
  int64_t keys = 0;      // about how many it reads or writes
  size_t bytes = 0;      // of the request

  // Smaller reads cost less than a change of threads.
  bool is_list() const { return !writes && keys > 64; }
};

class Scheduler {
 public:
  struct Options {
    size_t cores = 1;
    size_t max_queued_bytes = 0;  // of each class of requests, and of the store's proposals
    base::Duration request_timeout{0};
  };
  Scheduler(const Options& options, const base::Runtime& runtime);
  ~Scheduler() { stop(); }

  // As in Lane. A list always goes through enqueue(), so that it leaves the I/O thread.
  Ticket try_start(CallerId caller, const Work& work);
  void enqueue(const Caller& caller, const Work& work, Job job);
  // Fails the requests that wait, and waits for running jobs. Call it before the store stops.
  void stop();

 private:
  Lane& lane_of(const Work& work) {
    return work.writes ? writes_ : work.is_list() ? lists_ : gets_;
  }

  const Options options_;
  const base::Clock& clock_;
  base::Logger& logger_;
  std::atomic<base::Duration> next_warning_{};
  base::Executor dispatcher_, list_readers_;
  Lane writes_, gets_, lists_;
};

}  // namespace keelson::scheduler
