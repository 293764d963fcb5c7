// Passes checked requests through the scheduler to the store, and sends their responses.
// Thread-safe and non-blocking. Without ServiceContext::scheduler, they go straight to the store.
#pragma once

#include "api/model/requests.h"
#include "shim/auth/identity.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// REQUIRES: `command` is from init_command() with this call.
void schedule_command(ServiceContext& context, transport::CallPtr call, model::Command&& command);
// Copies what it needs of `request` and `identity`.
void schedule_range(ServiceContext& context, transport::CallPtr call, model::RangeRequest request,
                    const auth::Identity& identity);

}  // namespace keelson::rpc
