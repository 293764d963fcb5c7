#include "shim/rpc/range_stream.h"

#include <memory>
#include <string>
#include <utility>

#include "api/base/wire.h"
#include "api/model/kv_codec.h"
#include "shim/auth/authenticator.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/cursor_sender.h"
#include "shim/rpc/kv_checks.h"
#include "shim/rpc/paced_stream.h"
#include "shim/rpc/request_gate.h"

namespace keelson::rpc {

namespace {
using model::Error;
namespace wire = base::wire;

// Shared by the handler (io thread) and the answer of the store, which may come on another thread.
class RangeStream final : public CursorSender {
 public:
  RangeStream(ServiceContext& context, transport::CallPtr call, std::string message)
      : CursorSender(std::move(call)), context_(context), message_(std::move(message)) {}

  void start() {
    if (!model::decode(message_, request_)) return fail(*call_, Error::kMalformedMessage);
    if (Error error = check_stream(request_); error != Error::kNone) return fail(*call_, error);
    // Who asks for a leader is not given what a member without one remembers: it waits.
    if (lacks_leader()) request_.serializable = false;
    identity_ = identify(context_, *call_, auth::Requirement::kUser);
    if (identity_.error != Error::kNone) return fail(*call_, identity_.error);
    caller_ = identity_.caller(&call_->peer());
    request_.caller = &caller_;
    context_.store.range_stream(request_,
                                [this, keep = shared_from_this()](model::Store::CursorReply reply) {
                                  if (reply.error != Error::kNone) return refuse(reply.error);
                                  send_from(std::move(reply.cursor));
                                });
  }

 private:
  bool lacks_leader() const {
    return call_->header("hasleader") == "true" && context_.store.status().leader == MemberId();
  }
  void refuse(Error error) {
    fail(*call_, error == Error::kTimeout && lacks_leader() ? Error::kNoLeader : error);
  }

  // RangeStreamResponse{range_response 1: RangeResponse}.
  base::Payload encode(model::RangeCursor::Chunk chunk) override {
    std::string inner;
    if (chunk.last) {
      append_header(inner, context_, chunk.revision, chunk.term);
      wire::append_bool(inner, 3, chunk.more);
      wire::append_int(inner, 4, chunk.count);
    }
    base::Payload payload;
    wire::append_tag(payload.head, 1, wire::kBytes);
    wire::append_varint(payload.head, inner.size() + chunk.kvs.size());
    payload.head.append(inner);
    payload.share(base::share_reserved(std::move(chunk.kvs), std::move(chunk.memory)));
    return payload;
  }

  ServiceContext& context_;
  auth::Identity identity_;
  model::Caller caller_;
  std::string message_;
  model::RangeRequest request_;  // points to the two before it
};
}  // namespace

void add_range_stream_method(transport::MethodTable& table, ServiceContext& context) {
  // kube-apiserver fails a list at the first stream that ends with Unavailable, so the store holds
  // it until there is a leader, which etcd's gate would not.
  add_paced_stream<RangeStream>(table, context, "/etcdserverpb.KV/RangeStream",
                                RequestGate::Kind::kWaitingStream);
}

}  // namespace keelson::rpc
