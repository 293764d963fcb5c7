// What the store needs of the outside to change the members.
#pragma once

#include "backends/state/store/membership/member_options.h"
#include "shim/cluster/peer_server.h"
#include "shim/main/startup.h"

namespace keelson::main {

// `runtime` and `peers` (null: there can be no other members) outlive the store.
store::MemberOptions member_options(const Startup& startup, const Runtime& runtime,
                                    cluster::PeerServer* peers);

}  // namespace keelson::main
