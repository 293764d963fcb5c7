// The log thread's input: proposals that wait for a batch, and requests from other threads.
#pragma once

#include <condition_variable>
#include <deque>
#include <vector>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "backends/contract/log.h"

namespace keelson::sql {

struct QueuedProposal {
  backends::Proposal proposal;
  base::MonotonicTime since;
};

// Thread-safe. Only one thread waits.
class ProposalQueue {
 public:
  struct Requests {
    bool read = false;       // the log may have batches that are not read yet
    bool verify = false;     // the server's record or identity has changed
    bool reconnect = false;  // another server is to be used
    bool stop = false;       // stays set
    friend bool operator==(const Requests&, const Requests&) = default;
  };

  void push(std::vector<backends::Proposal> proposals, base::MonotonicTime now);
  void request(Requests requests);

  // Returns once there is a proposal or a request, or after `timeout`.
  Requests wait(base::Duration timeout);
  // Waits for `time`. False if it was ended by a request to stop.
  bool sleep(base::Duration time);

  // The oldest proposals, until they have `bytes`.
  std::vector<QueuedProposal> take(size_t bytes);
  bool empty() const;
  // Frees the proposals that came before `limit`, and keeps their IDs for take_expired().
  void expire(base::MonotonicTime limit);
  std::vector<backends::ProposalId> take_expired();

 private:
  mutable base::Mutex mutex_;
  std::condition_variable wake_;
  Requests requests_ ABSL_GUARDED_BY(mutex_);
  std::deque<QueuedProposal> queue_ ABSL_GUARDED_BY(mutex_);
  std::vector<backends::ProposalId> expired_ ABSL_GUARDED_BY(mutex_);
  bool waiting_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::sql
