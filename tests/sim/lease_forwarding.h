// Forwarded lease calls: the server's own peer HTTP code for leases, carried by the simulated
// network. Requests and responses are lost, delayed and partitioned like Raft messages.
#pragma once

#include "backends/state/store/membership/member_options.h"
#include "tests/sim/machine.h"

namespace keelson::sim {

// Lets the process that is starting on `machine` forward lease calls. Also enables lease
// checkpoints on every other machine, so that leadership moves between members with and without
// them.
void configure_leases(Common& common, Machine& machine, store::MemberOptions& options);

}  // namespace keelson::sim
