// Calls one KMS plugin and validates its responses.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/storage/crypt/keys/secret.h"
#include "backends/storage/crypt/kms/kms_connection.h"

namespace keelson::crypt {

// Thread-safe. Each call blocks for at most the provider's timeout. Errors name the plugin:
//
//   Unavailable          no listener, a timeout, or a transient error; the plugin may be starting
//   FailedPrecondition   the plugin returned another error, or reports that it is unhealthy
//   Internal             the response violates the KMS v2 API
class KmsClient {
 public:
  // `connection` must outlive the client.
  KmsClient(Provider plugin, KmsConnection& connection)
      : plugin_(std::move(plugin)), connection_(&connection) {}

  const Provider& plugin() const { return plugin_; }

  // Calls Status and returns the ID of the KEK that the plugin currently encrypts with.
  absl::StatusOr<std::string> current_key_id() const;
  absl::Status encrypt(std::string_view plaintext, v2::EncryptResponse& out) const;
  absl::Status decrypt(const v2::EncryptResponse& encrypted, Wiped& plaintext) const;

 private:
  absl::Status call_error(const char* method, const absl::Status& status) const;
  absl::Status response_error(const char* method, const absl::Status& status) const;

  Provider plugin_;
  KmsConnection* connection_;
};

// Whether the status of current_key_id() shows an outage, which may end without intervention.
inline bool is_kms_outage(const absl::Status& status) {
  return !status.ok() && !absl::IsInternal(status);
}

}  // namespace keelson::crypt
