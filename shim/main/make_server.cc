#include "shim/main/make_server.h"

#include "shim/main/buffer_limits.h"
#include "shim/main/http2_debug.h"
#include "shim/main/network_options.h"

namespace keelson::main {

[[gnu::weak]] std::unique_ptr<transport::Server> make_client_server(
    const Startup& startup, const Runtime& runtime, const transport::MethodTable& methods,
    const http::Handlers& handlers) {
  transport::ServerOptions server = server_options(startup);
  limit_buffers(startup, server);
  if (http2_debug_enabled()) server.trace_header = print_header_field;
  return transport::Server::make(
      server, {methods, handlers.clients, runtime.threads, runtime.clock, runtime.logger,
               runtime.metrics, handlers.client_streams});
}

}  // namespace keelson::main
