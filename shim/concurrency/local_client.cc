#include "shim/concurrency/local_client.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/model/kv_codec.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"

namespace keelson::concurrency {

absl::Status status_of(model::Error error) {
  return {static_cast<absl::StatusCode>(model::code_of(error)), std::string(model::text_of(error))};
}

// One unary call, and the memory that the store refers to until it replies. It is never cancelled:
// the outcome of a write decides whether a key must be removed again.
class LocalClient::Request final : public transport::Call {
 public:
  Request(const LocalClient& client, std::string encoded, Callback<std::string> done)
      : message(std::move(encoded)),
        user(client.user_.value_or(auth::Identity())),
        caller(user.caller(&client.caller_->peer())),
        worker_(client.worker_),
        outer_(client.caller_),
        done_(std::move(done)) {}

  const transport::Metadata& metadata() const override { return outer_->metadata(); }
  const transport::Peer& peer() const override { return outer_->peer(); }
  std::optional<base::MonotonicTime> deadline() const override { return std::nullopt; }
  size_t queued_bytes() const override { return 0; }
  bool cancelled() const override { return false; }
  // The store replies in that case too, with an error.
  bool has_given_up() const override { return !is_undo && outer_->has_given_up(); }
  void send(base::Payload response) override { result_ = response.flatten(); }
  void finish(transport::Status status) override {
    if (done_ == nullptr) return;
    const auto code = static_cast<absl::StatusCode>(status.code);
    if (code != absl::StatusCode::kOk) result_ = absl::Status(code, status.message);
    post(*worker_,
         [done = std::exchange(done_, nullptr), result = std::move(result_)] { done(result); });
  }

  std::string message;
  const auth::Identity user;
  const model::Caller caller;
  model::RangeRequest range;
  bool is_undo = false;  // set before it is sent

 private:
  const std::shared_ptr<base::Executor> worker_;
  const transport::CallPtr outer_;
  Callback<std::string> done_;
  absl::StatusOr<std::string> result_;
};

LocalClient::LocalClient(rpc::ServiceContext& context, const transport::MethodTable& methods,
                         std::shared_ptr<base::Executor> worker, transport::CallPtr caller)
    : context_(context),
      methods_(methods),
      worker_(std::move(worker)),
      caller_(std::move(caller)) {}

void LocalClient::keep_user() {
  if (user_) return;
  const auth::Identity identity = rpc::identify(context_, *caller_);
  if (!identity.accepted()) return;
  user_ = auth::Identity{.user = identity.user};
  if (!identity.user.empty()) user_->auth_revision = model::kAnyAuthRevision;
}

bool LocalClient::has_restricted_token() const {
  return !user_ && rpc::identify(context_, *caller_).error == model::Error::kNoLeader;
}

bool LocalClient::forget_anonymous_user(const absl::Status& error) {
  if (!user_ || !user_->user.empty() || error != status_of(model::Error::kUserEmpty)) return false;
  user_.reset();
  return true;
}

template <class Response>
std::shared_ptr<LocalClient::Request> LocalClient::prepare(const google::protobuf::Message& message,
                                                           Callback<Response> done) {
  auto parse = [done = std::move(done)](const absl::StatusOr<std::string>& bytes) {
    if (!bytes.ok()) return done(bytes.status());
    Response response;
    KEELSON_CHECK(response.ParseFromString(*bytes), "the store's responses are well-formed");
    done(std::move(response));
  };
  return std::make_shared<Request>(*this, message.SerializeAsString(), std::move(parse));
}

void LocalClient::call_method(std::string_view path, const std::shared_ptr<Request>& request) {
  const auto method = std::ranges::find(methods_.methods(), path, &transport::Method::path);
  KEELSON_CHECK(method != methods_.methods().end(), "the KV and Lease methods are added first");
  method->unary(request, std::move(request->message));
}

base::Done<model::Reply> LocalClient::on_reply(std::shared_ptr<Request> request) {
  return [&context = context_, request = std::move(request)](model::Reply reply) {
    rpc::answer(*request, context, std::move(reply));
  };
}

void LocalClient::range(const etcdserverpb::RangeRequest& request,
                        Callback<etcdserverpb::RangeResponse> done) {
  const std::shared_ptr<Request> call = prepare(request, std::move(done));
  if (!user_) return call_method("/etcdserverpb.KV/Range", call);
  KEELSON_CHECK(model::decode(call->message, call->range), "Protobuf encoded the request");
  call->range.caller = &call->caller;
  context_.store.range(call->range, on_reply(call));
}

void LocalClient::txn(const etcdserverpb::TxnRequest& request,
                      Callback<etcdserverpb::TxnResponse> done) {
  send_txn(prepare(request, std::move(done)));
}

void LocalClient::undo(const etcdserverpb::TxnRequest& request,
                       Callback<etcdserverpb::TxnResponse> done) {
  const std::shared_ptr<Request> call = prepare(request, std::move(done));
  call->is_undo = true;
  send_txn(call);
}

void LocalClient::undo_as_server(const etcdserverpb::TxnRequest& request,
                                 Callback<etcdserverpb::TxnResponse> done) {
  // Like any request, it names a user only while auth is enabled.
  auth::Identity server;
  if (context_.store.auth_required())
    server = {.user = std::string(model::kRootUser), .auth_revision = model::kAnyAuthRevision};
  const std::shared_ptr<Request> call = prepare(request, std::move(done));
  call->is_undo = true;
  propose_txn(call, server);
}

void LocalClient::send_txn(const std::shared_ptr<Request>& call) {
  if (!user_) return call_method("/etcdserverpb.KV/Txn", call);
  propose_txn(call, *user_);
}

void LocalClient::propose_txn(const std::shared_ptr<Request>& call, const auth::Identity& user) {
  model::Command command;
  const std::string_view message = rpc::init_command(command, call, user, std::move(call->message));
  KEELSON_CHECK(model::decode(message, command.body.emplace<model::TxnRequest>()),
                "Protobuf encoded the request");
  context_.store.propose(std::move(command), on_reply(call));
}

void LocalClient::remove(const std::string& key, Callback<etcdserverpb::DeleteRangeResponse> done) {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(key);
  call_method("/etcdserverpb.KV/DeleteRange", prepare(request, std::move(done)));
}

void LocalClient::grant(int64_t ttl_seconds, Callback<etcdserverpb::LeaseGrantResponse> done) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(ttl_seconds);
  call_method("/etcdserverpb.Lease/LeaseGrant", prepare(request, std::move(done)));
}

}  // namespace keelson::concurrency
