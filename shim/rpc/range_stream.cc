#include "shim/rpc/range_stream.h"

#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "api/base/wire.h"
#include "api/model/kv_codec.h"
#include "shim/auth/authenticator.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/kv_checks.h"
#include "shim/rpc/paced_stream.h"
#include "shim/rpc/request_gate.h"

namespace keelson::rpc {

namespace {
using model::Error;
namespace wire = base::wire;

constexpr size_t kChunkKeys = 10'000;
constexpr size_t kChunkBytes = 256 * 1024;
constexpr size_t kQueueLimit = 1024 * 1024;  // queued bytes from which on we wait for the client

// Shared by the handler (io thread) and the answer of the store, which may come on another thread.
class RangeStream : public std::enable_shared_from_this<RangeStream> {
 public:
  RangeStream(ServiceContext& context, transport::CallPtr call, std::string message)
      : context_(context), call_(std::move(call)), message_(std::move(message)) {}

  void start() {
    if (!model::decode(message_, request_)) return fail(*call_, Error::kMalformedMessage);
    if (Error error = check_stream(request_); error != Error::kNone) return fail(*call_, error);
    // Who asks for a leader is not given what a member without one remembers: it waits.
    if (lacks_leader()) request_.serializable = false;
    identity_ = identify_reader();
    if (identity_.error != Error::kNone) return fail(*call_, identity_.error);
    caller_ = identity_.caller(&call_->peer());
    request_.caller = &caller_;
    context_.store.range_stream(request_,
                                [self = shared_from_this()](model::Store::CursorReply reply) {
                                  if (reply.error != Error::kNone) return self->refuse(reply.error);
                                  {
                                    std::lock_guard lock(self->mutex_);
                                    self->cursor_ = std::move(reply.cursor);
                                  }
                                  self->pump();
                                });
  }

  // Sends chunks until the client's queue is full or the range ends.
  void pump() {
    std::unique_lock lock(mutex_);
    if (reading_) return;
    while (cursor_ != nullptr && !call_->cancelled() && call_->queued_bytes() < kQueueLimit) {
      model::RangeCursor::Chunk chunk = cursor_->next(kChunkKeys, kChunkBytes);
      if (chunk.error != Error::kValueEvicted) {
        deliver(std::move(chunk));
        continue;
      }
      reading_ = true;
      lock.unlock();
      return cursor_->next_from_disk(
          kChunkKeys, kChunkBytes,
          [self = shared_from_this()](auto read) { self->on_read(std::move(read)); });
    }
    if (call_->cancelled()) cursor_.reset();
  }

 private:
  auth::Identity identify_reader() const {
    if (context_.authenticator == nullptr) return identify(context_, *call_);
    auth::Credentials credentials = credentials_of(*call_);
    credentials.local_read = request_.serializable;
    return context_.authenticator->identify(credentials, auth::Requirement::kUser);
  }

  void on_read(model::RangeCursor::Chunk chunk) {
    {
      std::lock_guard lock(mutex_);
      reading_ = false;
      deliver(std::move(chunk));
    }
    pump();
  }

  // REQUIRES: mutex_.
  void deliver(model::RangeCursor::Chunk chunk) {
    if (chunk.error != Error::kNone) {
      cursor_.reset();
      return fail(*call_, chunk.error);
    }
    const bool last = chunk.last;
    send(std::move(chunk));
    if (!last) return;
    cursor_.reset();
    call_->finish({});
  }

  bool lacks_leader() const {
    return call_->header("hasleader") == "true" && context_.store.status().leader == MemberId();
  }
  void refuse(Error error) {
    fail(*call_, error == Error::kTimeout && lacks_leader() ? Error::kNoLeader : error);
  }

  // RangeStreamResponse{range_response 1: RangeResponse}.
  void send(model::RangeCursor::Chunk chunk) {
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
    call_->send(std::move(payload));
  }

  ServiceContext& context_;
  transport::CallPtr call_;
  auth::Identity identity_;
  model::Caller caller_;
  std::string message_;
  model::RangeRequest request_;  // points to the two before it
  std::mutex mutex_;
  std::unique_ptr<model::RangeCursor> cursor_;
  bool reading_ = false;  // the cursor belongs to a thread that waits for the disk
};
}  // namespace

void add_range_stream_method(transport::MethodTable& table, ServiceContext& context) {
  // kube-apiserver fails a list at the first stream that ends with Unavailable, so the store holds
  // it until there is a leader, which etcd's gate would not.
  add_paced_stream<RangeStream>(table, context, "/etcdserverpb.KV/RangeStream",
                                RequestGate::Kind::kWaitingStream);
}

}  // namespace keelson::rpc
