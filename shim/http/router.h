// The plain HTTP side of the client port: paths to answers, methods, CORS and the host whitelist.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "shim/http/debug_vars.h"
#include "shim/transport/service.h"

namespace keelson::http {

struct HttpOptions {
  std::vector<std::string> cors = {"*"};            // --cors: allowed origins
  std::vector<std::string> host_whitelist = {"*"};  // --host-whitelist, checked on plain HTTP only
  std::function<Vars()> vars;  // of the process, for /debug/vars; thread-safe, may be empty
  // Encryption warnings (configuration not applied, KMS outage) for /readyz?verbose; likewise.
  std::function<std::string()> encryption_fault;
};

struct Handlers {
  // Of the client listeners: /health, /livez, /readyz, /version, /metrics, /debug/vars. The JSON
  // gateway is not built: /v3/ answers 404, as etcd does with --enable-grpc-gateway=false. So does
  // /debug/pprof/, as in an etcd without --enable-pprof.
  transport::HttpHandler clients;
  // Of the --listen-metrics-urls listeners: /metrics, /health, /livez and /readyz with their single
  // checks, for any host, without CORS.
  transport::HttpHandler metrics;
  // Ends the start, during which /metrics and the liveness probes succeed and all else answers 503.
  // Called once; both outlive the last request.
  std::function<void(model::Store&, model::Cluster&)> on_ready;
};

// All references outlive the handlers.
Handlers make_handlers(base::Logger& logger, base::Registry& metrics, HttpOptions options);

}  // namespace keelson::http
