// OpenTelemetry tracing of the gRPC methods, compatible with etcd's (docs/operating/monitoring.md).
#pragma once

#include <cstdint>
#include <string>

#include "api/base/runtime.h"
#include "shim/transport/service.h"

namespace keelson::tracing {

struct Options {
  std::string address;  // of the OTLP/gRPC collector; an invalid one is logged, as any export error
  std::string service_name;
  std::string instance_id;                // may be empty
  int64_t sampling_rate_per_million = 0;  // of the calls without a `traceparent`
  std::string client_url;                 // for server.address and server.port; may be empty
};

// Returns `methods` with handlers that record sampled calls. The result owns the `tracing` thread,
// and must outlive every call. Its destruction exports the last spans, for at most two seconds.
// Call it at start-up, before another thread uses `runtime.random`.
transport::MethodTable with_tracing(const transport::MethodTable& methods, const Options& options,
                                    const base::Runtime& runtime);

}  // namespace keelson::tracing
