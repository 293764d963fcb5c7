// The routes that describe the server rather than its keys. None returns a stored value.
// Thread-safe. All may block, but give up soon after `waiter` stops.
#pragma once

#include "api/base/waiter.h"
#include "shim/console/messages.h"
#include "shim/console/sources.h"

namespace keelson::console {

struct RouteCall {
  const Sources& sources;
  const http::Query& query;
  const base::Waiter& waiter;
};

// Health, size and members, as this member sees them.
JsonOrError report_status(const RouteCall& call);
JsonOrError report_watches(const RouteCall& call);
// One page of leases, ordered by ID from ?from. Their TTLs are missing without a leader.
JsonOrError report_leases(const RouteCall& call);
// The lease ?id and the first of its keys.
JsonOrError report_lease(const RouteCall& call);
JsonOrError report_backups(const RouteCall& call);
// The keyring's rules and seeds, without key material.
JsonOrError report_encryption(const RouteCall& call);

// These read the whole store or ask other members, which may take minutes.
JsonOrError count_encrypted_values(const RouteCall& call);
JsonOrError report_space(const RouteCall& call);
JsonOrError report_doctor(const RouteCall& call);

}  // namespace keelson::console
