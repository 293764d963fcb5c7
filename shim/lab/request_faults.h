// The actions delay, fail-before and fail-after, around the methods of the KV service.
//
// Both failures give etcd's "request timed out", after which a client cannot know whether its write
// has committed.
#pragma once

#include "shim/lab/context.h"
#include "shim/transport/service.h"

namespace keelson::lab {

// A method that reads or writes no keys is returned as it is.
transport::Method with_request_faults(const transport::Method& method, const Context& context);

}  // namespace keelson::lab
