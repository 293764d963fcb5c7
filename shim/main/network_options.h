// The options of listeners, TLS and peers, from the flags. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "shim/cluster/options.h"
#include "shim/main/startup.h"
#include "shim/transport/server.h"

namespace keelson::main {

// InvalidArgument if a listen URL has no valid port. The other functions require that it succeeds.
absl::Status check_ports(const config::Config& config);

// Listeners without gRPC, in the order of `urls`.
std::vector<transport::Listen> http_listeners(const std::vector<config::Url>& urls);
std::vector<transport::Listen> client_listeners(const config::Config& config);
std::vector<transport::Listen> metrics_listeners(const config::Config& config);
// Also of the metrics and console listeners.
transport::TlsOptions client_tls(const config::Config& config);

// The limits on connections leave descriptors for the log, whose files must open when they are due.
transport::ServerOptions server_options(const Startup& startup);
transport::ServerOptions metrics_server_options(const Startup& startup);
uint64_t console_connections(const Startup& startup);

cluster::Options cluster_options(const Startup& startup);

}  // namespace keelson::main
