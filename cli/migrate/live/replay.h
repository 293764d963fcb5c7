// The source's transactions at the destination, each exactly once: a transaction makes one revision
// there, so the destination's revision tells whether one of which no answer came has happened.
#pragma once

#include <string>

#include "cli/migrate/live/etcd_client.h"
#include "cli/migrate/live/leases.h"
#include "cli/migrate/live/transaction.h"

namespace keelson::migrate::live {

// One thread.
class Replay {
 public:
  // The destination is at revision `at`.
  Replay(EtcdClient& to, Leases& leases, Revision at) : to_(to), leases_(leases), at_(at) {}

  // One attempt to make the next revision. Ok: it is made. A transient status: call again with the
  // same transaction. Any other cannot be mended.
  absl::Status apply(const Transaction& transaction);

  // Whether the destination stands where it was left; not, if somebody else has written there.
  absl::Status confirm();

  Revision at() const { return at_; }

 private:
  absl::Status settle(Revision wanted);
  absl::Status send(const Transaction& transaction);
  absl::Status whole_runs(const Transaction& transaction, std::vector<Run>& out);

  EtcdClient& to_;
  Leases& leases_;
  Revision at_;
  bool doubt_ = false;  // whether the next revision has been made
};

}  // namespace keelson::migrate::live
