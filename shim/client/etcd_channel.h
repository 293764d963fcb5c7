// etcd's API over gRPC, for client.h.
#pragma once

#include "api/model/etcd_channel.h"
#include "shim/client/client_target.h"

namespace keelson::client {

// The result is thread-safe and does no I/O until it is called.
model::Dial dial_to(const Target& target);

}  // namespace keelson::client
