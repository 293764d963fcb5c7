// keelson.Encryption, which `keelson encryption` calls: what protects the stored data, and other
// seeds for them. For operators only: a client has a certificate, or comes from the server's own
// machine.
#pragma once

#include "api/model/encryption.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// /keelson.Encryption/Status: EncryptionStatusRequest{} -> EncryptionStatus{seeds 1, plain_values
// 2, plain_bytes 3, revision 4, conforms 5, complaint 6, exposed_values 7}, Seed{id 1, key 2,
// made_ms 3, writes 4, values 5, bytes 6}. /keelson.Encryption/Verify: the same messages; fails
// unless a restart would read everything. /keelson.Encryption/Rotate: an empty message each way.
void add_encryption_methods(transport::MethodTable& table, ServiceContext& context,
                            model::Encryption& encryption);

// The other end's reading. False: that is no EncryptionStatus.
bool decode(std::string_view message, model::EncryptionReport& out);

// Whether whoever has this address is on this machine.
bool is_local(std::string_view address);

}  // namespace keelson::rpc
