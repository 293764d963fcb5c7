// Checks leases against the committed log:
//
//   - a lease does not expire before the TTL of an acknowledged grant or renewal has passed
//   - a lease is reported missing only after its revoke is committed
//   - a lease is not reported alive to a call that started after that
//   - TimeToLive does not report less time than was promised
//   - a call does not fail for lack of a leader before the request timeout
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "tests/sim/world.h"

namespace keelson::sim {

class LeaseRules {
 public:
  struct Lease {
    base::Duration promised_until{0};
    bool released = false;  // its client has asked to revoke it, which voids the promise
    bool may_be_revoked = false, revoked = false;
  };
  // A keep-alive or TimeToLive call, with the state of its lease when it started.
  struct Request {
    LeaseId id = 0;
    bool renew = false;
    base::Duration started{0};
    Lease before;
  };

  explicit LeaseRules(World& world);
  // A request sent at `started` was acknowledged with a TTL of `ttl` seconds.
  void promised(LeaseId id, base::Duration started, int64_t ttl);
  void may_end(LeaseId id) { leases_[id].released = true; }
  // REQUIRES: the grant of the lease was acknowledged.
  Request begin(LeaseId id, bool renew) { return {id, renew, world_.time.now(), leases_[id]}; }
  void check(const Request& request, const model::LeaseReply& reply);

 private:
  void on_command(std::string_view data);
  void fault(LeaseId id, const std::string& what);

  World& world_;
  std::map<LeaseId, Lease> leases_;
};

}  // namespace keelson::sim
