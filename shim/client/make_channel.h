// Creates gRPC channels. Every default of gRPC that Keelson overrides is set here.
#pragma once

#include <grpcpp/channel.h>

#include <memory>

#include "absl/status/statusor.h"
#include "shim/client/client_target.h"

namespace keelson::client {

inline constexpr int kMaxResponseBytes = 64 << 20;

// Blocks while the host resolves. A Unix socket is connected at once, TCP by the first call. Fails
// with Unavailable, or with InvalidArgument for an unusable target. Thread-safe.
absl::StatusOr<std::shared_ptr<grpc::Channel>> make_channel(const Target& target);

}  // namespace keelson::client
