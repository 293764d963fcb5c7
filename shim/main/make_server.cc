#include "shim/main/make_server.h"

#include "shim/main/buffer_limits.h"

namespace keelson::main {

std::unique_ptr<transport::Server> make_client_server(const ServeOptions& options,
                                                      const Runtime& runtime,
                                                      const transport::MethodTable& methods,
                                                      const transport::HttpHandler& http) {
  transport::ServerOptions server = options.transport;
  limit_buffers(options, server);
  return transport::Server::make(
      server, {methods, http, runtime.threads, runtime.clock, runtime.logger, runtime.metrics});
}

}  // namespace keelson::main
