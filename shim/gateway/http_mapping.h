// grpc-gateway's mapping of HTTP headers to gRPC metadata, and of gRPC errors to HTTP. Thread-safe.
#pragma once

#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/http.h"
#include "shim/transport/service.h"

namespace keelson::gateway {

struct CallHead {
  // Always has grpcgateway-accept, by which etcd's services recognize the gateway.
  base::Metadata metadata;
  base::Peer peer;  // without the certificate's CN, which never names a user here
  std::optional<base::MonotonicTime> deadline;
};

// InvalidArgument for a malformed Grpc-Timeout or binary metadata value.
absl::StatusOr<CallHead> make_call_head(const base::HttpRequest& request, base::MonotonicTime now);

transport::Status to_call_status(const absl::Status& status);

// With the body {"code":...,"message":...}. REQUIRES: `status` is an error.
base::HttpResponse error_response(const transport::Status& status);

}  // namespace keelson::gateway
