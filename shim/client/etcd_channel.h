// etcd's API over gRPC, for live migration and discovery.
#pragma once

#include <string>

#include "backends/migrate/live/server.h"
#include "shim/client/client_target.h"

namespace keelson::client {

struct Login {
  std::string user, password;
};

// The result is thread-safe and does no I/O until it is called. If `login` has both a user and a
// password, each new channel first obtains a token with Auth.Authenticate.
migrate::live::Dial dial_to(const Target& target, const Login& login = {});

}  // namespace keelson::client
