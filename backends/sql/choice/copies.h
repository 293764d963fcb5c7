// The first stage of the rule (rule.h): from the answers of addresses to copies of the store, and
// how strong a claim each copy has to be used. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "backends/sql/choice/rule.h"

namespace keelson::sql::rule {

// A server or a Galera cluster that has answered, under the best of its addresses.
struct Copy {
  const Observation* seen = nullptr;  // points into the Situation
  bool home = false;
  bool writable = false;
};
using Copies = std::vector<Copy>;

// One for each server that has answered, whatever store it has. They descend by epoch, and their
// order does not depend on that of the URL.
Copies distinct_servers(const Memory& memory, const Situation& situation);

// The first address that has not answered, or null.
const Observation* find_silent_server(const Situation& situation);
// False if the operator has replaced the home address in the URL, or the instance has no home.
bool is_home_listed(const Memory& memory, const Situation& situation);
// Instances have used it, but this instance knows of a later or a conflicting takeover.
bool is_former_primary(const Memory& memory, const Copy& copy);

// The strongest comes first.
enum class Claim : uint8_t {
  kHome,       // this instance has been using it
  kTakenOver,  // other instances, or this one under another address, have been using it
  kPromoted,   // it accepts writes, but nobody has taken it over
  kNone,
};
Claim claim_of(const Memory& memory, const Situation& situation, const Copy& copy);

// For messages.
std::string name_of(const Observation& seen);
// Why each server cannot be used for the store `cluster`.
std::string describe_servers(const Situation& situation, ClusterId cluster);

// The outcomes that all tables share.
Choice refuse(std::string reason);
Choice accept(Choice::Action action, const Copy& copy);

}  // namespace keelson::sql::rule
