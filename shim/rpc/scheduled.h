// Passes checked requests through the scheduler to the store, and sends their responses.
// Thread-safe and non-blocking. Without ServiceContext::scheduler, they go straight to the store.
#pragma once

#include <string_view>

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

// For large transfers to the call's client, which is anonymous if `user` is empty. May be empty.
transport::Pacer pacer_of(const ServiceContext& context, const transport::Call& call,
                          std::string_view user);

}  // namespace keelson::rpc
