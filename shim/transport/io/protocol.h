// What a connection speaks once its first bytes are known: HTTP/2 or HTTP/1.1.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "shim/transport/grpc/method_index.h"
#include "shim/transport/io/gather.h"
#include "shim/transport/server.h"

namespace keelson::transport {

class IoLoop;
class Connection;

// What all io threads share; read-only but for the atomics.
struct Shared {
  Shared(ServerOptions o, ServerParts parts)
      : options(o),
        http(std::move(parts.http)),
        http_streams(std::move(parts.http_streams)),
        clock(parts.clock),
        logger(parts.logger) {}

  ServerOptions options;
  std::optional<MethodIndex> methods;  // once `serves_grpc`
  std::atomic<bool> serves_grpc{false};
  HttpHandler http;
  base::HttpStreamRoutes http_streams;
  base::Clock& clock;
  base::Logger& logger;
  void serve_grpc(const MethodTable& table, base::Registry& metrics) {
    methods.emplace(table, metrics, options.timed_calls);
    serves_grpc = true;
  }
  void forget_connection() {
    if (connections.fetch_sub(1) != 1) return;
    std::lock_guard lock(idle_mutex);
    idle.notify_all();
  }

  // Accepted and not yet destroyed; `idle` is notified when it falls to zero.
  std::atomic<size_t> connections{0};
  std::mutex idle_mutex;
  std::condition_variable idle;
  // Bytes of unfinished request messages, all connections together.
  std::atomic<size_t> held_bytes{0};
  // Room given in advance to long ones (RequestRoom::want()), which is not among them.
  std::atomic<size_t> advanced_bytes{0};
  // Bytes of answers that are not sent yet, within kToldUnsent for each connection.
  std::atomic<size_t> unsent_bytes{0};
};

// All methods run on the connection's io thread, none inside another.
class Protocol {
 public:
  virtual ~Protocol() = default;
  // A connection that goes out stands, TLS and all.
  virtual void on_ready() {}
  // Takes bytes from the peer. After false the connection sends what is left and closes.
  virtual bool on_bytes(std::string_view bytes) = 0;
  // The peer sends no more. After false as above.
  virtual bool on_eof() = 0;
  // While false nothing is read; asked again after every produce().
  virtual bool wants_read() const { return true; }
  // Appends what is to be sent until `out` is full or nothing is left. False after a fatal error.
  virtual bool produce(Gather& out) = 0;
  // Runs after everything that this turn could send is sent, outside of any session callback.
  virtual void after_flush() = 0;
  // Nothing more will be sent and nothing more is wanted: the connection may close.
  virtual bool finished() const = 0;
  // Nobody waits for an answer, nor is a request coming in.
  virtual bool idle() const = 0;
  // Last words of an idle connection that makes room for another.
  virtual void dismiss() {}
  // Graceful end: no new requests.
  virtual void drain() = 0;
  // The grace is over: ends every call with `status`.
  virtual void end_calls(const Status& status) = 0;
  // The connection is gone; the last call.
  virtual void on_lost() = 0;
};

}  // namespace keelson::transport
