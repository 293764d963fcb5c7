#include "shim/client/connection.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "shim/client/call_status.h"
#include "shim/client/make_channel.h"
#include "shim/client/stream.h"

namespace keelson::client {

Connection::Connection(Target target, base::Duration timeout,
                       std::shared_ptr<grpc::Channel> channel)
    : target_(std::move(target)), timeout_(timeout), channel_(std::move(channel)) {}

absl::StatusOr<std::unique_ptr<Connection>> Connection::open(const Target& target,
                                                             base::Duration timeout) {
  const std::string context = "cannot connect to " + target.address();
  // gRPC aborts the process on any other metadata.
  if (!std::ranges::all_of(target.token, [](char c) { return c >= ' ' && c <= '~'; }))
    return absl::InvalidArgumentError(context + ": the auth token is not printable ASCII");
  absl::StatusOr<std::shared_ptr<grpc::Channel>> made = make_channel(target);
  if (!made.ok()) return base::with_context(context, made.status());
  return std::unique_ptr<Connection>(new Connection(target, timeout, *std::move(made)));
}

absl::Status Connection::call(const Rpc& rpc) {
  return call_without_deadline([&](grpc::ClientContext* context) {
    context->set_deadline(deadline_after(timeout_));
    return rpc(context);
  });
}

absl::Status Connection::call_without_deadline(const Rpc& rpc) {
  const auto cancelled = [this] {
    return absl::UnavailableError(target_.address() + ": call cancelled by shutdown");
  };
  grpc::ClientContext context;
  if (!target_.token.empty()) context.AddMetadata("token", target_.token);
  {
    base::Lock lock(mutex_);
    if (shut_) return cancelled();
    KEELSON_CHECK(in_flight_ == nullptr, "one call at a time");
    in_flight_ = &context;
  }
  const grpc::Status status = rpc(&context);
  base::Lock lock(mutex_);
  in_flight_ = nullptr;
  return shut_ && !status.ok() ? cancelled() : call_status(status, target_, timeout_);
}

void Connection::shut() {
  base::Lock lock(mutex_);
  shut_ = true;
  if (in_flight_ != nullptr) in_flight_->TryCancel();
}

}  // namespace keelson::client
