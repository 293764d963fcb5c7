#include "shim/transport/http2/h2_pings.h"

namespace keelson::transport {
namespace {

constexpr std::string_view kKeepalive = "keepaliv";

}  // namespace

H2Pings::H2Pings(Connection& connection, H2Writer& writer)
    : connection_(connection),
      writer_(writer),
      policy_(connection.loop().shared().options.keepalive_min_time, connection.peer().tls),
      probe_wait_(&H2Pings::on_probe_wait_over, this),
      keepalive_(&H2Pings::on_keepalive, this),
      heard_(connection.loop().now()) {
  const base::Duration interval = connection.loop().shared().options.keepalive_interval;
  if (interval.count() > 0) connection.loop().timers().set(keepalive_, heard_ + interval);
}

void H2Pings::stop() {
  for (Timer* timer : {&keepalive_, &probe_wait_}) connection_.loop().timers().cancel(*timer);
}

bool H2Pings::on_ping(std::string_view payload, bool streams_open) {
  const base::MonotonicTime now = connection_.loop().now();
  const bool probe = policy_.is_probe(now);
  if (!policy_.on_ping(now, streams_open)) return false;
  if (probe && !probe_wait_.armed())
    connection_.loop().timers().set(probe_wait_, now + probe_.begin(payload.data()));
  else
    acknowledge(payload);
  return true;
}

void H2Pings::acknowledge(std::string_view payload) {
  writer_.control({0, h2::kPing, h2::kAck, 0}, payload);
}

void H2Pings::on_probe_wait_over(void* self_pointer) {
  auto* self = static_cast<H2Pings*>(self_pointer);
  self->acknowledge(self->probe_.payload());
  self->connection_.mark_dirty();
}

void H2Pings::append_probe_ack(const Gather& out) {
  // What is full has more behind it, and comes here again.
  if (!probe_wait_.armed() || !probe_.on_write(out.total()) || out.full()) return;
  connection_.loop().timers().cancel(probe_wait_);
  acknowledge(probe_.payload());
}

void H2Pings::on_ack(std::string_view payload) {
  if (payload == kKeepalive) asked_ = false;
}

void H2Pings::on_keepalive(void* self_pointer) {
  auto* self = static_cast<H2Pings*>(self_pointer);
  IoLoop& loop = self->connection_.loop();
  const ServerOptions& options = loop.shared().options;
  const base::MonotonicTime now = loop.now();
  const base::Duration silent = now - self->heard_;
  if (self->asked_ && silent >= options.keepalive_timeout) return self->connection_.close();
  base::Duration next = options.keepalive_interval - silent;
  if (silent >= options.keepalive_interval) {
    self->writer_.control({0, h2::kPing, 0, 0}, kKeepalive);
    self->connection_.mark_dirty();
    self->asked_ = options.keepalive_timeout.count() > 0;
    next = self->asked_ ? options.keepalive_timeout : options.keepalive_interval;
    // The next look is about the time since the PING.
    self->heard_ = now;
  } else {
    self->asked_ = false;
  }
  loop.timers().set(self->keepalive_, now + next);
}

}  // namespace keelson::transport
