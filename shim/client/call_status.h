// Turns the status of a gRPC call into an error for operators. gRPC reports its own failures and
// the server's alike, so they are told apart by its wording, which the tests pin. Pure.
#pragma once

#include <grpcpp/support/status.h>

#include <initializer_list>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/model/errors.h"
#include "shim/client/client_target.h"

namespace keelson::client {

// The message names the target. The code is kept, except that a reset stream or a malformed
// response becomes Unavailable.
absl::Status call_status(const grpc::Status& status, const Target& target, base::Duration timeout);

// Whether `status`, with any context added, is one of these errors of an etcd server.
bool is_etcd_error(const absl::Status& status, std::initializer_list<model::Error> errors);

}  // namespace keelson::client
