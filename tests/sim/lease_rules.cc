#include "tests/sim/lease_rules.h"

#include <algorithm>
#include <chrono>

#include "backends/state/engine/command_codec.h"

namespace keelson::sim {

namespace {
using model::Error;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int64_t kRequestTimeoutSeconds = 7;

// Clocks differ by a thousandth.
base::Duration by_any_clock(int64_t ttl) {
  return seconds(ttl) - milliseconds(3 * ttl);
}
}  // namespace

LeaseRules::LeaseRules(World& world) : world_(world) {
  world.truth.on_command.emplace_back([this](Index, std::string_view data) { on_command(data); });
}

void LeaseRules::promised(LeaseId id, base::Duration started, int64_t ttl) {
  base::Duration& until = leases_[id].promised_until;
  until = std::max(until, started + by_any_clock(ttl));
}

void LeaseRules::check(const Request& request, const model::LeaseReply& reply) {
  const base::Duration now = world_.time.now();
  if (reply.error != Error::kNone) {
    const bool no_leader = reply.error == Error::kNoLeader || reply.error == Error::kTimeout ||
                           reply.error == Error::kNotPrimaryLessor;
    if (no_leader && now - request.started < by_any_clock(kRequestTimeoutSeconds)) {
      fault(request.id, "had a call fail early: " + std::string(model::text_of(reply.error)));
    }
    return;
  }
  const int64_t ttl = reply.lease.remaining_ttl;
  if (ttl < 0) {
    if (!leases_[request.id].may_be_revoked) fault(request.id, "exists and was reported missing");
  } else if (request.before.revoked) {
    fault(request.id, "was revoked and then reported alive");
  } else if (request.renew) {
    promised(request.id, request.started, ttl);
  } else if (now + seconds(ttl + 1) < request.before.promised_until) {  // TTLs are rounded down
    fault(request.id, "was reported with less time than promised");
  }
}

void LeaseRules::on_command(std::string_view data) {
  model::Command command;
  if (!engine::decode_command(data, command)) return world_.trace.fault("an unknown command");
  if (const auto* grant = std::get_if<model::LeaseGrantRequest>(&command.body)) {
    // IDs derive from the wall clock, which jumps, so one may be used again.
    if (leases_[grant->id].may_be_revoked) leases_.erase(grant->id);
  }
  const auto* revoke = std::get_if<model::LeaseRevokeRequest>(&command.body);
  if (revoke == nullptr) return;
  Lease& lease = leases_[revoke->id];
  const base::Duration left = lease.promised_until - world_.time.now();
  if (!lease.may_be_revoked && !lease.released && left.count() > 0) {
    fault(revoke->id,
          "has ended, and was promised for " + std::to_string(left / milliseconds(1)) + " ms more");
  }
  lease.may_be_revoked = true;
  // An expiry that AuthEnable overtook is denied if the lease has keys; the leader repeats it.
  if (!world_.auth_enabled || !command.caller.user.empty()) lease.revoked = true;
}

void LeaseRules::fault(LeaseId id, const std::string& what) {
  world_.trace.fault("lease " + std::to_string(id) + " " + what);
}

}  // namespace keelson::sim
