// The plan of `keelson restore` into a running store. It writes the selected keys and no others,
// whether or not they are Kubernetes'. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/undo/plan/plan.h"

namespace keelson::undo {

struct RestoreRequest {
  std::vector<std::string> keys;   // in States::past, in the order that order.h starts from
  std::vector<std::string> extra;  // to remove; in States::live
  NamedKeys named;                 // see naming_overrides()
  bool skip_existing = false;
};

// Has a step for each key that differs. It is kSkip for a write that the checks of checks.h refuse.
Plan plan_restore(const States& states, const RestoreRequest& request);

// Whether the restore has not done what was asked. A lock that has moved on is as it should be.
bool fails_restore(const Finding& finding);

}  // namespace keelson::undo
