// Lease calls that wait for a leader, for a retry, or for the revoke of their expired lease.
#pragma once

#include <atomic>
#include <vector>

#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/ids.h"
#include "api/base/mutex.h"
#include "api/model/store.h"
#include "backends/state/store/membership/member_options.h"

namespace keelson::store {

// A keep-alive or TimeToLive request in progress.
struct LeaseCall {
  LeaseQuestion request;
  base::MonotonicTime started;
  base::Done<model::LeaseReply> done;
  uint64_t leadership = 0;  // Common::leaderships_told when the call was last routed
  Term term = Term();       // the term of that leadership
  bool confirmed = false;   // a quorum confirmed that leadership after the call arrived
};

// Thread-safe.
class RenewalWaiters {
 public:
  // The caller must check its condition again afterwards, and call take(id) if it has changed.
  void add(LeaseCall call);
  std::vector<LeaseCall> take(LeaseId id);
  std::vector<LeaseCall> take_all();  // one atomic load when there is nothing

 private:
  base::Mutex mutex_;
  std::vector<LeaseCall> waiting_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> any_{false};
};

}  // namespace keelson::store
