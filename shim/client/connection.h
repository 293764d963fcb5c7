// A gRPC C++ channel to one server, with login, timeouts, cancellation and readable errors:
//
//   KEELSON_ASSIGN_OR_RETURN(const auto connection, Connection::open(target, timeout));
//   return connection->call([&](grpc::ClientContext* context) {
//     return KV::Stub(connection->channel()).Range(context, request, &response);
//   });
//
// The first open() initialises gRPC, which starts threads. See docs/decisions/0011.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "api/base/clock.h"
#include "api/base/mutex.h"
#include "api/base/status.h"
#include "shim/client/client_target.h"

namespace grpc {
class Channel;
class ClientContext;
class Status;
}  // namespace grpc

namespace keelson::client {

// One call at a time; shut() is thread-safe. Every error names Target::address(). After
// Unavailable, open a new connection: this one would wait for gRPC's backoff and keeps its resolved
// addresses.
class Connection {
 public:
  using Rpc = std::function<grpc::Status(grpc::ClientContext*)>;

  // Resolves the host and reads the TLS files. TCP and TLS errors are reported by the first call.
  static absl::StatusOr<std::unique_ptr<Connection>> open(const Target& target,
                                                          base::Duration timeout);

  const std::shared_ptr<grpc::Channel>& channel() const { return channel_; }
  base::Duration timeout() const { return timeout_; }

  // Runs a blocking call with timeout() as its deadline. Returns the server's code, Unavailable if
  // the connection failed or was shut, DeadlineExceeded, or ResourceExhausted for a response above
  // 64 MiB.
  //
  // With a user and password, logs in before the first call. If the server rejects the token, logs
  // in again and repeats `rpc`, which has had no effect. No other failure is retried.
  absl::Status call(const Rpc& rpc);
  // For streams, which limit each pause instead (shim/client/stream.h).
  absl::Status call_without_deadline(const Rpc& rpc);

  // Cancels the call in flight and fails all later ones.
  void shut();

 private:
  Connection(Target target, base::Duration timeout, std::shared_ptr<grpc::Channel> channel);

  absl::Status call_once(const Rpc& rpc);
  absl::Status log_in();
  absl::Status authenticate(const std::string& password);

  const Target target_;
  const base::Duration timeout_;
  const std::shared_ptr<grpc::Channel> channel_;
  std::string token_;  // empty also after a login at a server that has auth disabled
  bool logged_in_ = false;
  base::Mutex mutex_;
  grpc::ClientContext* in_flight_ ABSL_GUARDED_BY(mutex_) = nullptr;
  bool shut_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::client
