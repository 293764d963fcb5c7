// The rules that kube-apiserver applies to the responses of a KMS v2 plugin. Pure functions.
#pragma once

#include "absl/status/status.h"
#include "backends/storage/crypt/kms/kms_connection.h"

namespace keelson::crypt {

// InvalidArgument, naming the field, if a rule is violated. `healthz` must be "ok".
absl::Status validate_response(const v2::StatusResponse& response);
absl::Status validate_response(const v2::EncryptResponse& response);

}  // namespace keelson::crypt
