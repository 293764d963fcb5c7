// etcdserverpb.Auth: logins, users, roles and permissions.
#pragma once

#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// REQUIRES: `context` outlives the table and has an authenticator.
void add_auth_methods(transport::MethodTable& table, ServiceContext& context);

}  // namespace keelson::rpc
