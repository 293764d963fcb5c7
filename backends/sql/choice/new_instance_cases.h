// The table of the rule (rule.h) for an instance or a subcommand that remembers nothing. It cannot
// tell a former primary from the current one by itself. Pure.
#pragma once

#include "backends/sql/choice/rule.h"

namespace keelson::sql::rule {

// Returns `choice`, or a wait or a refusal in its place. Updates Memory::first_heartbeats.
// REQUIRES: `choice` is to use a server.
Choice confirm_for_new_instance(Memory& memory, const Situation& situation, const Choice& choice);

}  // namespace keelson::sql::rule
