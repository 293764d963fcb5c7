// An in-process client of the KV and Lease services that acts for the caller of one RPC.
//
// Requests pass through the gRPC methods with the caller's credentials, as in etcd, and so get all
// their checks. After keep_user(), ranges and transactions go to the store under the user's name:
// they need the user's current permissions, but not a token, which a long wait outlives.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/model/errors.h"
#include "api/proto/rpc.pb.h"
#include "shim/auth/identity.h"
#include "shim/concurrency/worker.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::concurrency {

absl::Status status_of(model::Error error);

// Worker thread only. Callbacks run there too, after the requesting function has returned.
class LocalClient {
 public:
  template <class Response>
  using Callback = std::function<void(const absl::StatusOr<Response>&)>;

  LocalClient(rpc::ServiceContext& context, const transport::MethodTable& methods,
              std::shared_ptr<base::Executor> worker, transport::CallPtr caller);

  // REQUIRES: a request has succeeded, and later ones are valid: their fields are not checked.
  void keep_user();
  // True if `error` came from auth being enabled after keep_user() had found it disabled. Requests
  // then present the caller's credentials again, and the failed one can be repeated.
  bool forget_anonymous_user(const absl::Status& error);
  // True if the caller logged in while this member had no leader. Its token ends with the outage.
  bool has_restricted_token() const;

  void range(const etcdserverpb::RangeRequest& request, Callback<etcdserverpb::RangeResponse> done);
  void txn(const etcdserverpb::TxnRequest& request, Callback<etcdserverpb::TxnResponse> done);
  // A transaction that takes back what the call itself has written. Unlike the other writes, it is
  // still wanted once the caller has given up.
  void undo(const etcdserverpb::TxnRequest& request, Callback<etcdserverpb::TxnResponse> done);
  // The same, but it needs no permission.
  void undo_as_server(const etcdserverpb::TxnRequest& request,
                      Callback<etcdserverpb::TxnResponse> done);
  void remove(const std::string& key, Callback<etcdserverpb::DeleteRangeResponse> done);
  void grant(int64_t ttl_seconds, Callback<etcdserverpb::LeaseGrantResponse> done);

 private:
  class Request;

  template <class Response>
  std::shared_ptr<Request> prepare(const google::protobuf::Message& message,
                                   Callback<Response> done);
  void send_txn(const std::shared_ptr<Request>& call);
  void propose_txn(const std::shared_ptr<Request>& call, const auth::Identity& user);
  void call_method(std::string_view path, const std::shared_ptr<Request>& request);
  base::Done<model::Reply> on_reply(std::shared_ptr<Request> request);

  rpc::ServiceContext& context_;
  const transport::MethodTable& methods_;
  const std::shared_ptr<base::Executor> worker_;
  const transport::CallPtr caller_;
  std::optional<auth::Identity> user_;  // anonymous if auth was disabled
};

}  // namespace keelson::concurrency
