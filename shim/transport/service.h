// What a service sees of the transport: a method, messages in, messages out. Nothing here names
// HTTP/2, TLS or sockets, so that the tests can mount the same services on a plain gRPC C++ server.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/base/clock.h"
#include "api/base/http.h"
#include "api/base/payload.h"
#include "api/base/requester.h"

namespace keelson::transport {

// The end of a call: gRPC code and message (any bytes; the transport percent-encodes it).
struct Status {
  int code = 0;
  std::string message;
};

// What the last calls of a server end with, in etcd's words. Clients go on elsewhere, or later.
inline Status server_stopped() {
  return {14, "etcdserver: server stopped"};
}

using base::HttpHandler;
using base::HttpRequest;
using base::HttpResponse;
using base::Metadata;
using base::Peer;

// One RPC on the server side. Held by shared_ptr by the transport and whoever will answer.
// Thread-safe: any thread may send and finish; effects happen on the connection's io thread.
class Call : public base::Requester {
 public:
  virtual const Metadata& metadata() const = 0;  // of the request, without pseudo-headers
  virtual const Peer& peer() const = 0;
  virtual std::optional<base::MonotonicTime> deadline() const = 0;
  // The first value of a header of the request, "" without it. The view lives as long as the call.
  virtual std::string_view header(std::string_view name) const {
    return base::header(metadata(), name);
  }
  // Metadata of ours: initial before the first send() or finish(), trailing before finish(). Values
  // of names that end in "-bin" are any bytes, the transport encodes them.
  virtual void add_initial_metadata(std::string, std::string) {}
  virtual void add_trailing_metadata(std::string, std::string) {}

  // Queues one message, without gRPC's five-byte prefix. After finish() or the end of the call it
  // is dropped. Order is kept.
  virtual void send(base::Payload message) = 0;
  // Ends the call after everything queued; a second finish is ignored. With code 0 a unary call
  // must have sent exactly one message.
  virtual void finish(Status status) = 0;
  // The whole answer to a unary call: send() and finish() with OK, in one step.
  virtual void answer(base::Payload message) {
    send(std::move(message));
    finish({});
  }
  // Begins the response of a unary call, of `size` bytes. Each send() then adds a part that is not
  // empty. `on_writable` is as in StreamHandler, and is destroyed at the end of the call. False,
  // without effect, if the transport cannot do that or the call has ended.
  virtual bool begin_parts(size_t /*size*/, const std::function<void()>& /*on_writable*/) {
    return false;
  }
  // Bytes queued here and not yet handed to the socket: back-pressure for streams. Approximate.
  virtual size_t queued_bytes() const = 0;
  // The call is over: answered, or the peer is gone, the deadline passed, the call was reset.
  // Answers are pointless then, and are dropped.
  virtual bool cancelled() const = 0;
  bool has_given_up() const override { return cancelled(); }
};
using CallPtr = std::shared_ptr<Call>;

// Receives a streaming call's messages. All methods run on the connection's io thread, one at a
// time; the object is destroyed there after on_end().
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;
  // A whole message, decompressed, at most the server's message limit.
  virtual void on_message(std::string message) = 0;
  // The client sends no more messages.
  virtual void on_half_close() = 0;
  // queued_bytes() fell to the low-water mark (64 KiB) after a send() had brought it to the
  // high-water mark (1 MiB) or the handler had paused reading.
  virtual void on_writable() = 0;
  // Last call: the call was finished, reset, timed out or its connection was lost.
  virtual void on_end() = 0;
  // While true the transport reads no further messages of this stream (HTTP/2 flow control pushes
  // back on the client). Asked after each message; reading goes on at the next on_writable().
  virtual bool wants_pause() { return false; }
};

class SlowCallObserver;

struct Method {
  std::string path;  // "/etcdserverpb.KV/Range"
  bool client_streaming = false;
  bool server_streaming = false;
  bool endless = false;  // only the client ends it, so a server that drains does not wait for it
  // Exactly one of `unary` and `open` is set. `unary` serves methods of one message each way: it
  // runs on the io thread with the whole message and must not block; it answers through the call,
  // now or later. `open` serves methods that stream in either direction; it runs when the request's
  // headers are in. A unary method uses it too if it must learn that its client has gone.
  std::function<void(CallPtr, std::string message)> unary;
  // Of unary methods: may the answer to this request be larger than any one value? Such calls wait
  // while their client leaves much unread. Null: never.
  bool (*may_list)(std::string_view message) = nullptr;
  std::function<std::unique_ptr<StreamHandler>(CallPtr)> open;
  // Notified of slow calls of `unary` (grpc/call_timer.h); may be null.
  std::shared_ptr<const SlowCallObserver> slow_calls = nullptr;
};

// Methods by path, filled by main before serving, read-only afterwards.
class MethodTable {
 public:
  void add(Method method) { methods_.push_back(std::move(method)); }
  const std::vector<Method>& methods() const { return methods_; }

 private:
  std::vector<Method> methods_;
};

}  // namespace keelson::transport
