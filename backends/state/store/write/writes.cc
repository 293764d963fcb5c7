#include "backends/state/store/write/writes.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "api/base/status.h"
#include "backends/state/store/write/planned_puts.h"

namespace keelson::store {
namespace {

model::Reply rejection(model::Error error, const absl::Status& cause) {
  model::Reply reply = model::Reply::failed(error);
  reply.error_text = std::string(cause.message());
  return reply;
}

}  // namespace

void Writes::submit(model::Command command, base::Done<model::Reply> done) {
  if (const model::Error error = check(command); error != model::Error::kNone)
    return std::move(done)(model::Reply::failed(error));
  if (env_.options.gate) {
    if (const absl::Status status = refusal_of(command, env_.options.gate); !status.ok())
      return std::move(done)(rejection(model::Error::kPluginFails, status));
  }
  if (const absl::Status status = reserve_prefix_quotas(command, done); !status.ok())
    return std::move(done)(rejection(model::Error::kPrefixQuota, status));
  if (!deps_.quota.admits(command)) return deps_.quota.reject(std::move(done));
  if (auto* grant = std::get_if<model::LeaseGrantRequest>(&command.body)) complete_grant(*grant);
  const auto [bytes, tombstones] = deps_.slot.read()->memory_for(command);
  if (tombstones > 0 && !deps_.quota.admits_tombstones(tombstones))
    return std::move(done)(model::Reply::failed(model::Error::kDeleteExceedsMemory));
  if (bytes == 0) [[likely]]
    return preload_and_propose(std::move(command), std::move(done));
  reserve_and_propose(bytes, std::move(command), std::move(done));
}

absl::Status Writes::reserve_prefix_quotas(const model::Command& command,
                                           base::Done<model::Reply>& done) const {
  if (env_.options.prefix_quotas == nullptr) return absl::OkStatus();
  const PlannedPuts puts = planned_puts(command, nullptr);
  if (puts.empty()) return absl::OkStatus();
  // A write that the engine will deny must neither use up another user's quota nor reveal it.
  if (deps_.authorizer.required()) {
    const std::shared_ptr<const model::AuthRules> rules = deps_.slot.read()->auth_rules();
    const model::Caller user{.user = command.caller.user, .auth_revision = model::kAnyAuthRevision};
    for (const model::PlannedPut& put : puts) {
      if (rules->check_range(user, model::Access::kWrite, {put.key, {}}) != model::Error::kNone)
        return absl::OkStatus();
    }
  }
  model::PrefixQuotas& quotas = *env_.options.prefix_quotas;
  if (puts.size() == 1 && quotas.try_admit(puts[0].key, puts[0].bytes)) [[likely]]
    return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(auto reservation,
                           quotas.admit(planned_puts(command, &*deps_.slot.read())));
  if (reservation == nullptr) return absl::OkStatus();
  done = [reservation = std::move(reservation),
          respond = std::move(done)](model::Reply reply) mutable {
    reservation.reset();
    std::move(respond)(std::move(reply));
  };
  return absl::OkStatus();
}

void Writes::reserve_and_propose(int64_t bytes, model::Command command,
                                 base::Done<model::Reply> done) {
  const Revision estimated_at = deps_.slot.read()->revision();
  deps_.reads.reserve(bytes, [this, bytes, estimated_at, command = std::move(command),
                              done = std::move(done)](base::Reservation memory,
                                                      model::Error error) mutable {
    if (error != model::Error::kNone) return std::move(done)(model::Reply::failed(error));
    // Its range may have grown during the wait.
    const bool changed = deps_.slot.read()->revision() != estimated_at;
    const int64_t needed = changed ? deps_.slot.read()->memory_for(command).total : bytes;
    if (needed > bytes) {
      memory.reset();
      return reserve_and_propose(env_.options.memory_budget->with_room_to_grow(needed),
                                 std::move(command), std::move(done));
    }
    preload_and_propose(std::move(command), [memory = std::move(memory),
                                             done = std::move(done)](model::Reply reply) mutable {
      memory.reset();  // the reply has its own
      std::move(done)(std::move(reply));
    });
  });
}

void Writes::preload_and_propose(model::Command command, base::Done<model::Reply> done) {
  if (!deps_.slot.read()->touches_evicted(command)) [[likely]]
    return deps_.proposals.propose(std::move(command), std::move(done));
  deps_.reads.preload(std::move(command), [this, done = std::move(done)](
                                              model::Command loaded, model::Error error) mutable {
    if (error != model::Error::kNone) return std::move(done)(model::Reply::failed(error));
    deps_.proposals.propose(std::move(loaded), std::move(done));
  });
}

model::Error Writes::check(const model::Command& command) const {
  if (deps_.member.leaderless() && std::holds_alternative<model::MembershipChange>(command.body))
    return model::Error::kNotCapable;
  const auto* revoke = std::get_if<model::LeaseRevokeRequest>(&command.body);
  if (revoke == nullptr || !deps_.authorizer.unchecked_writes()) return model::Error::kNone;
  return deps_.authorizer.check(*deps_.slot.read(), &command.caller, model::Access::kWrite,
                                revoke->id);
}

void Writes::complete_grant(model::LeaseGrantRequest& grant) const {
  while (grant.id == 0) {
    grant.id = static_cast<LeaseId>(deps_.proposals.next_request_id() & ((1ull << 63) - 1));
  }
  // The log holds the TTL as granted, so that a replay with another --election-timeout agrees.
  if (!deps_.member.leaderless())
    grant.ttl = std::max(grant.ttl, env_.options.min_lease_ttl_seconds);
}

}  // namespace keelson::store
