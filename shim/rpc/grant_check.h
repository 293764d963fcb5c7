// Tells whether a grant of a permission would do what it says. Pure.
//
// A grant replaces the access that the role has to the same range. But etcd's apply looks only at
// the role's first permission with that key, and adds a second one for the range if the first has
// another end. All members must apply an entry alike, so such a grant is kept out of the log
// instead.
#pragma once

#include <span>

#include "absl/status/status.h"
#include "api/model/auth.h"

namespace keelson::rpc {

// FailedPrecondition, with the remedy, if a role with the permissions `held` would keep an access
// to the range of `granted` that `granted` does not give. `held` is in the role's order.
absl::Status check_grant_takes_effect(std::span<const model::Permission> held,
                                      const model::Permission& granted);

}  // namespace keelson::rpc
