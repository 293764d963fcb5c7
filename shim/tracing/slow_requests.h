// etcd's "request stats" warning, for --warning-unary-request-duration.
#pragma once

#include "api/base/clock.h"
#include "api/base/runtime.h"
#include "shim/transport/service.h"

namespace keelson::tracing {

// Returns `methods` set up to log the unary calls that take longer than `threshold`, and at debug
// level all of them. The runtime's clock and logger must outlive the result.
transport::MethodTable with_slow_request_log(const transport::MethodTable& methods,
                                             base::Duration threshold,
                                             const base::Runtime& runtime);

}  // namespace keelson::tracing
