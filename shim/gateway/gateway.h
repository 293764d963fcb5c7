// etcd's JSON gateway: serves the gRPC methods as POST /v3/... and over WebSocket. It calls the
// same handlers as gRPC does, so validation and permission checks are shared.
#pragma once

#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/metrics.h"
#include "api/base/threads.h"
#include "shim/http/router.h"
#include "shim/transport/service.h"

namespace keelson::gateway {

// The handler runs on the I/O threads of one transport::Server, whose limits it applies. `methods`
// must be complete by the first request. All arguments outlive the server and the handler.
http::GatewayHandler make_handler(const transport::MethodTable& methods, base::Registry& metrics,
                                  base::Digests& digests, base::Threads& threads,
                                  const base::Clock& clock);

}  // namespace keelson::gateway
