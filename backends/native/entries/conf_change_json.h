// The JSON context of a configuration change, as etcd writes and reads it.
#pragma once

#include "api/model/requests.h"
#include "raft/core/types.h"

namespace keelson::native {

// Without the id of a waiting proposer, as bootstrap entries are.
core::ConfChange encode_change(const model::MembershipChange& change);

// False when the context does not parse or names another member than the change: an entry that
// would end every etcd member.
bool decode_change(const core::ConfChange& change, model::MembershipChange& out);

}  // namespace keelson::native
