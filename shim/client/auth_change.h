// Changes a server's users and roles with the RPCs of etcd's Auth service.
#pragma once

#include "api/model/etcd_channel.h"
#include "shim/client/connection.h"

namespace keelson::client {

// Makes one blocking call, with the errors of Connection::call().
absl::Status send_auth_change(Connection& connection, const model::AuthChange& change);

}  // namespace keelson::client
