// HTTP exchanges whose bodies go in pieces, for as long as they like: an answer that never ends, a
// snapshot of gigabytes, a watch. Both ends of an exchange have the same two objects, a server that
// answers as well as a client that asks (http_client.h): a sender for what this end says and a
// receiver for what it hears. Neither names a socket, so that a simulation can stand for the
// network.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>

#include "api/base/clock.h"
#include "api/base/http.h"
#include "api/base/payload.h"

namespace keelson::base {

// How long the other end may keep this one waiting; 0: as long as it likes. Each piece that comes
// or goes starts the time anew. Whoever exceeds it ends the exchange.
struct HttpPatience {
  Duration read{0};   // for the next bytes of what it has to say, unless the receiver has paused
  Duration write{0};  // until it takes more of what is queued for it
};

// What this end says. Held by shared_ptr by the transport and whoever sends. Thread-safe. Nothing
// blocks or calls a receiver, so everything may be called from there. Once the exchange has ended
// everything is dropped.
class HttpSender {
 public:
  virtual ~HttpSender() = default;
  // Queues the next piece of the body. It goes out as soon as the other end takes it. The order is
  // kept, the borders between pieces are not.
  virtual void send(Payload piece) = 0;
  // The body is whole.
  virtual void finish() = 0;
  // Gives the exchange up. A body that is not finished is an error at the other end, never a whole
  // one.
  virtual void cancel() = 0;
  // Lets the receiver have more after its on_data() said false.
  virtual void read_on() = 0;
  // Bytes that wait for the other end to take them. Approximate.
  virtual size_t queued_bytes() const = 0;
};

// What this end hears. All methods run on one io thread, one at a time, and must not block; the
// object is destroyed there after on_end().
class HttpReceiver {
 public:
  virtual ~HttpReceiver() = default;
  // A client's: the head of the answer, without a body. Answers of every status come so,
  // redirections too.
  virtual void on_head(HttpResponse) {}
  // The next piece of the other end's body, at most a few hundred KiB. False: it is enough for now.
  // Then nothing comes until HttpSender::read_on(), which may be called before this returns, and
  // the other end is held back.
  virtual bool on_data(std::string_view piece) = 0;
  // The other end's body is whole.
  virtual void on_whole() = 0;
  // HttpSender::queued_bytes() fell to the low-water mark (64 KiB) after send() had brought it to
  // the high-water mark (1 MiB).
  virtual void on_writable() {}
  // The server begins a graceful shutdown. An exchange that has no end of its own should end now.
  virtual void on_drain() {}
  // The grace period is over. True: the receiver ends the response. False: the transport aborts it.
  virtual bool on_stop() { return false; }
  // Last call. `error` is "" if the answer has gone from end to end, else it says what happened:
  // the other end is gone, broke the rules or kept this one waiting, or cancel() was called.
  virtual void on_end(std::string_view error) = 0;
};

// What a server says.
class HttpAnswer : public HttpSender {
 public:
  // The head, once, before the first piece; it goes out without waiting for one. `head.body` is the
  // first piece. Length and framing are the transport's. Status 101, to an HTTP/1.1 request without
  // a body, switches protocols: send() and on_data() then carry the connection's raw bytes.
  virtual void respond(HttpResponse head) = 0;
  virtual void set_patience(HttpPatience patience) = 0;  // without it there is no limit
  // Makes each piece one chunk of HTTP/1.1, for clients that take a chunk for a message.
  // REQUIRES: the I/O thread, before respond().
  virtual void use_chunk_per_piece() = 0;
  // Whether queued_bytes() is at most the low-water mark. If not, on_writable() follows when it is.
  // REQUIRES: the I/O thread.
  virtual bool poll_writable() = 0;
};

// Takes a request whose head is in; `head.body` is empty. Runs on the io thread and must not block.
// Gives no null.
using HttpStreamHandler =
    std::function<std::unique_ptr<HttpReceiver>(HttpRequest head, std::shared_ptr<HttpAnswer>)>;

// Says who takes a request in pieces. Null: nobody, so it goes to the HttpHandler once it is whole.
// Runs on any io thread for every request but those of gRPC.
using HttpStreamRoutes = std::function<HttpStreamHandler(const HttpRequest& head)>;

}  // namespace keelson::base
