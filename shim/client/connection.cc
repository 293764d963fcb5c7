#include "shim/client/connection.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/proto/rpc.grpc.pb.h"
#include "shim/client/call_status.h"
#include "shim/client/make_channel.h"
#include "shim/client/stream.h"

namespace keelson::client {

namespace {

// Each change of users or roles outdates a JWT, possibly before its first use.
constexpr int kMaxTokenAttempts = 8;

// gRPC aborts the process on any other metadata.
absl::Status check_token(const std::string& token) {
  if (std::ranges::all_of(token, [](char c) { return c >= ' ' && c <= '~'; }))
    return absl::OkStatus();
  return absl::InvalidArgumentError("the auth token is not printable ASCII");
}

bool needs_new_token(const absl::Status& status, bool sent_token) {
  using enum model::Error;
  if (is_etcd_error(status, {kInvalidAuthToken, kAuthOldRevision, kUserEmpty})) return true;
  // Auth was enabled after the login, and the server took the certificate's CN for the user.
  return !sent_token && is_etcd_error(status, {kPermissionDenied, kUserNotFound});
}

}  // namespace

Connection::Connection(Target target, base::Duration timeout,
                       std::shared_ptr<grpc::Channel> channel)
    : target_(std::move(target)),
      timeout_(timeout),
      channel_(std::move(channel)),
      token_(target_.credentials.token) {}

absl::StatusOr<std::unique_ptr<Connection>> Connection::open(const Target& target,
                                                             base::Duration timeout) {
  const std::string context = "cannot connect to " + target.address();
  KEELSON_RETURN_IF_ERROR(base::with_context(context, check_token(target.credentials.token)));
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
  if (!target_.credentials.can_log_in()) return call_once(rpc);
  absl::Status status;
  for (int attempt = 0; attempt < kMaxTokenAttempts; ++attempt) {
    if (!logged_in_) KEELSON_RETURN_IF_ERROR(log_in());
    if (attempt > 1 && token_.empty()) return status;  // the server issues no token
    status = call_once(rpc);
    if (!needs_new_token(status, !token_.empty())) return status;
    logged_in_ = false;
  }
  return absl::UnavailableError(status.message());
}

absl::Status Connection::log_in() {
  const Credentials& credentials = target_.credentials;
  token_.clear();
  absl::Status status = authenticate(credentials.password);
  if (is_etcd_error(status, {model::Error::kAuthFailed}) &&
      !credentials.fallback_password.empty()) {
    status = authenticate(credentials.fallback_password);
  }
  logged_in_ = status.ok() || absl::IsUnimplemented(status) ||
               is_etcd_error(status, {model::Error::kAuthNotEnabled});
  return logged_in_ ? absl::OkStatus() : status;
}

absl::Status Connection::authenticate(const std::string& password) {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(target_.credentials.user);
  request.set_password(password);
  etcdserverpb::AuthenticateResponse response;
  KEELSON_RETURN_IF_ERROR(call_once([&](grpc::ClientContext* context) {
    context->set_deadline(deadline_after(timeout_));
    return etcdserverpb::Auth::Stub(channel_).Authenticate(context, request, &response);
  }));
  KEELSON_RETURN_IF_ERROR(base::with_context(target_.address(), check_token(response.token())));
  token_ = response.token();
  return absl::OkStatus();
}

absl::Status Connection::call_once(const Rpc& rpc) {
  const auto cancelled = [this] {
    return absl::UnavailableError(target_.address() + ": call cancelled by shutdown");
  };
  grpc::ClientContext context;
  if (!token_.empty()) context.AddMetadata("token", token_);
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
