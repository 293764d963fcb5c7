// gRPC server reflection, v1 and v1alpha, for tools such as grpcurl. It needs no credentials: it
// reveals only the public API definition.
#pragma once

#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// Describes the services that are in `table` by now, and itself, so call it last.
// REQUIRES: their generated classes are linked into the program.
void add_reflection_methods(transport::MethodTable& table, ServiceContext& context);

}  // namespace keelson::rpc
