// gRPC calls for those who know etcd's API but no transport (backends/migrate/live/server.h).
#pragma once

#include "backends/migrate/live/server.h"
#include "shim/transport/client/client_socket.h"

namespace keelson::main {

follow::Dial dial_to(const transport::ClientTarget& target);

}  // namespace keelson::main
