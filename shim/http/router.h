// The plain HTTP side of the client port: paths to answers, methods, CORS and the host whitelist.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/base/http_stream.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "shim/http/debug_vars.h"
#include "shim/transport/service.h"

namespace keelson::http {

// Serves a request below /v3/ or /v3beta/, and adds `response_headers` to its response.
using GatewayHandler = std::function<std::unique_ptr<base::HttpReceiver>(
    base::HttpRequest, base::Metadata response_headers, std::shared_ptr<base::HttpAnswer>)>;

// Requests for /version that may wait for the end of the start. Each keeps a connection open, also
// after its client has given up, so a further one makes the oldest get the version "not_decided".
inline constexpr size_t kMaxWaitingForVersion = 256;

struct HttpOptions {
  std::vector<std::string> cors = {"*"};            // --cors: allowed origins
  std::vector<std::string> host_whitelist = {"*"};  // --host-whitelist, checked on plain HTTP only
  std::function<Vars()> vars;  // of the process, for /debug/vars; thread-safe, may be empty
  // Encryption warnings (configuration not applied, KMS outage) for /readyz?verbose; likewise.
  std::function<std::string()> encryption_fault;
  GatewayHandler gateway = {};    // called only after on_ready; empty: its paths get 404
  bool client_cert_auth = false;  // --client-cert-auth
};

struct Handlers {
  // Of the client listeners: /health, /livez, /readyz, /version, /metrics, /debug/vars.
  // /debug/pprof/ gets 404, as in an etcd without --enable-pprof.
  transport::HttpHandler clients;
  // Of the --listen-metrics-urls listeners: /metrics, /health, /livez and /readyz with their single
  // checks, for any host, without CORS.
  transport::HttpHandler metrics;
  // Ends the start, during which /metrics and the liveness probes succeed, /version waits, and all
  // else answers 503. Called once; both outlive the last request.
  std::function<void(model::StoreHealth&, model::Cluster&)> on_ready;
  // Passes the client listeners' requests to the gateway. `clients` responds to the rejected ones.
  base::HttpStreamRoutes client_streams;
};

// All references outlive the handlers.
Handlers make_handlers(base::Logger& logger, base::Registry& metrics, HttpOptions options);

}  // namespace keelson::http
