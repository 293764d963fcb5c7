// A client with a lease: it attaches a key, keeps the lease for a while, and lets it end or revokes
// it. It renews the lease and reads its TTL at any member; LeaseRules checks the responses.
#pragma once

#include <cstdint>

#include "tests/sim/lease_rules.h"
#include "tests/sim/world.h"

namespace keelson::sim {

class LeaseClient {
 public:
  LeaseClient(World& world, LeaseRules& rules, uint64_t seed)
      : world_(world), rules_(rules), random_(seed) {}
  void begin() { next(); }
  void stop() { stopped_ = true; }

 private:
  void next();
  void grant();
  void granted(LeaseId id, int64_t ttl, base::Duration asked);
  void call(LeaseId id, bool renew);
  void on_reply(const LeaseRules::Request& request, const model::LeaseReply& reply);
  void revoke();
  void propose(model::Command command, base::Done<model::Reply> done);

  World& world_;
  LeaseRules& rules_;
  tests::SeededRandom random_;
  LeaseId id_ = 0;      // 0: it has none
  uint64_t keeps_ = 0;  // how often it still will
  bool stopped_ = false;
};

}  // namespace keelson::sim
