// Tells when a member can do without a wake-up, because its cause would lead to no output. Pure.
#pragma once

#include "raft/core/raft.h"

namespace keelson::core {

// Whether this is a follower whose next two ticks would only count time.
bool is_quiet_follower(const Raft& raft);

// Whether this is a leader that has committed and sent everything, so that acknowledgements and
// heartbeat responses can wait for its next tick.
bool is_quiet_leader(const Raft& raft);

}  // namespace keelson::core
