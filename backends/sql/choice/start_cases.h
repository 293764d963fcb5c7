// The tables of the rule (rule.h) that only a start needs: which store is meant, and where a new
// one is created. Pure.
#pragma once

#include <optional>

#include "backends/sql/choice/copies.h"

namespace keelson::sql::rule {

struct StartDecision {
  ClusterId store = {};                // the one among whose copies to choose, unless
  std::optional<Choice> instead = {};  // the start is refused, or creates a store
  bool forget = false;                 // the Memory is of a store that is gone
};

// REQUIRES: Situation::starting.
StartDecision decide_start(const Memory& memory, const Situation& situation);

}  // namespace keelson::sql::rule
