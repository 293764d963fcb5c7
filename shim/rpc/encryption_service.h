// The service keelson.Encryption (api/proto/encryption.proto), which `keelson encryption` calls.
#pragma once

#include "api/model/encryption.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// `context` and `encryption` must outlive the table.
void add_encryption_methods(transport::MethodTable& table, ServiceContext& context,
                            model::Encryption& encryption);

}  // namespace keelson::rpc
