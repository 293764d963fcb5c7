// What answers the clients: the one place where the wiring names a transport for them.
#pragma once

#include <memory>

#include "shim/http/router.h"
#include "shim/main/startup.h"
#include "shim/transport/server.h"

namespace keelson::main {

// Everything handed in outlives the server.
std::unique_ptr<transport::Server> make_client_server(const Startup& startup,
                                                      const Runtime& runtime,
                                                      const transport::MethodTable& methods,
                                                      const http::Handlers& handlers);

}  // namespace keelson::main
