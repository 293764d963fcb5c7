// Tells kube-apiserver which node ports the Services of a plan use. It would otherwise learn that
// only at its next repair, and could give them to other Services for up to three minutes. A port
// whose Service is never written is freed by those repairs. Blocks; one thread.
#pragma once

#include <string>

#include "cli/undo/live/server.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// Does nothing if the plan writes no node port. Returns a warning if it fails, or else "".
std::string reserve_node_ports(const States& states, const Plan& plan, const ValueReader& values,
                               Server& server);

}  // namespace keelson::undo
