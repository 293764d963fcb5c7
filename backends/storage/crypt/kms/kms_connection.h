// The interface through which KMS v2 plugins are called (api/proto/kms.proto). The server
// implements it with gRPC, in KmsConnector; tests implement it with in-process plugins.
#pragma once

#include "absl/status/status.h"
#include "backends/storage/crypt/config/configuration.h"

namespace v2 {
class DecryptRequest;
class DecryptResponse;
class EncryptRequest;
class EncryptResponse;
class StatusResponse;
}  // namespace v2

namespace keelson::crypt {

// Thread-safe. Each call goes to Provider::socket and blocks for at most Provider::timeout.
//
// Errors carry gRPC's code, and a message that names the socket. Unavailable (no listener, a lost
// connection, shutdown) and DeadlineExceeded are transient; any other code is taken as the plugin's
// final response. The caller validates responses and wipes the `plaintext` fields.
class KmsConnection {
 public:
  virtual ~KmsConnection() = default;

  virtual absl::Status status(const Provider& plugin, v2::StatusResponse& response) = 0;
  virtual absl::Status encrypt(const Provider& plugin, const v2::EncryptRequest& request,
                               v2::EncryptResponse& response) = 0;
  virtual absl::Status decrypt(const Provider& plugin, const v2::DecryptRequest& request,
                               v2::DecryptResponse& response) = 0;

  // Cancels the calls in flight. They and all later calls fail with Unavailable.
  virtual void shutdown() = 0;
};

}  // namespace keelson::crypt
