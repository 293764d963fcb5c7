// Changes a server's users and roles with the RPCs of etcd's Auth service.
#pragma once

#include "backends/migrate/live/auth_plan.h"
#include "shim/client/connection.h"

namespace keelson::client {

// Makes one blocking call, with the errors of Connection::call().
absl::Status send_auth_change(Connection& connection, const migrate::live::AuthChange& change);

}  // namespace keelson::client
