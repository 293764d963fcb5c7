// The plan of `keelson restore` into a running store. It writes the selected keys and no others,
// whether or not they are Kubernetes'. Pure.
#pragma once

#include <string>
#include <vector>

#include "backends/transfer/undo/plan/plan.h"

namespace keelson::undo {

struct RestoreRequest {
  std::vector<std::string> keys;   // in States::past, in the order that order.h starts from
  std::vector<std::string> extra;  // to remove; in States::live
  NamedKeys named;                 // see naming_overrides()
  bool skip_existing = false;
};

// Has a step for each key that differs. Those that would destroy a live object or volume, break
// kube-apiserver's lists or set back a Lease are kSkip. Other findings are warnings.
Plan plan_restore(const States& states, const RestoreRequest& request);

}  // namespace keelson::undo
