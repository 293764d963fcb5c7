// PINGs of one HTTP/2 connection: the peer's keep-alives and flow-control probes, and our own
// keep-alives, which give a silent peer up (keepalive_interval, keepalive_timeout).
#pragma once

#include <string_view>

#include "shim/transport/http2/h2_limits.h"
#include "shim/transport/http2/h2_writer.h"
#include "shim/transport/io/connection.h"

namespace keelson::transport {

// On the connection's io thread. The arguments outlive it.
class H2Pings {
 public:
  H2Pings(Connection& connection, H2Writer& writer);
  ~H2Pings() { stop(); }
  H2Pings(const H2Pings&) = delete;
  H2Pings& operator=(const H2Pings&) = delete;

  // Anything came from the peer.
  void heard() { heard_ = connection_.loop().now(); }
  // Headers or data went out.
  void on_sent() { policy_.on_sent(connection_.loop().now()); }

  // Would a PING that comes now be a flow-control probe?
  bool expects_probe() const { return policy_.is_probe(connection_.loop().now()); }
  // Acknowledges a PING, now or with what is written next. False: they are too many.
  bool on_ping(std::string_view payload, bool streams_open);
  void on_ack(std::string_view payload);
  // Puts the acknowledgement of the probe that waits behind what is written, if it is time.
  void append_probe_ack(const Gather& out);

  // The connection is gone.
  void stop();

 private:
  void acknowledge(std::string_view payload);
  static void on_probe_wait_over(void* self);
  static void on_keepalive(void* self);

  Connection& connection_;
  H2Writer& writer_;
  PingPolicy policy_;
  // A flow-control probe (PingPolicy) and, armed while there is one, the time that it may wait.
  WaitingProbe probe_;
  Timer probe_wait_;
  Timer keepalive_;
  base::MonotonicTime heard_;
  bool asked_ = false;  // a keep-alive of ours has no answer yet
};

}  // namespace keelson::transport
