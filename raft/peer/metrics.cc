#include "raft/peer/metrics.h"

#include <string>

#include "api/base/bytes.h"

namespace keelson::peer {
namespace {

base::Labels peer_label(const char* label, MemberId member) {
  return {{label, base::hex_id(member.value())}};
}

base::Labels connection_labels(MemberId self, MemberId other) {
  return {{"Local", base::hex_id(self.value())}, {"Remote", base::hex_id(other.value())}};
}

// `direction` is "send" or "receive".
PeerMetrics::Snapshots snapshot_metrics(base::Registry& registry, const std::string& direction,
                                        const base::Labels& labels) {
  const std::string name = "etcd_network_snapshot_" + direction;
  return {registry.gauge(name + "_inflights_total",
                         "Total number of inflight snapshot " + direction + "s", labels),
          registry.counter(name + "_success",
                           "Total number of successful snapshot " + direction + "s", labels),
          registry.counter(name + "_failures",
                           "Total number of snapshot " + direction + " failures", labels),
          registry.histogram(name + "_total_duration_seconds",
                             "Total latency distributions of v3 snapshot " + direction + "s",
                             base::Histogram::exponential(0.1, 2, 10), labels)};
}

}  // namespace

PeerMetrics::PeerMetrics(base::Registry& registry, MemberId self, MemberId other)
    : active(registry.gauge(
          "etcd_network_active_peers", "The current number of active peer connections.",
          connection_labels(self, other), {base::Vital::kPeerConnections, other.value()})),
      disconnected(registry.counter("etcd_network_disconnected_peers_total",
                                    "The total number of disconnected peers.",
                                    connection_labels(self, other))),
      sent_bytes(registry.counter("etcd_network_peer_sent_bytes_total",
                                  "The total number of bytes sent to peers.",
                                  peer_label("To", other))),
      sent_failures(registry.counter("etcd_network_peer_sent_failures_total",
                                     "The total number of send failures from peers.",
                                     peer_label("To", other))),
      received_bytes(registry.counter("etcd_network_peer_received_bytes_total",
                                      "The total number of bytes received from peers.",
                                      peer_label("From", other))),
      received_failures(registry.counter("etcd_network_peer_received_failures_total",
                                         "The total number of receive failures from peers.",
                                         peer_label("From", other))),
      round_trip_seconds(registry.histogram(
          "etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers",
          base::Histogram::exponential(0.0001, 2, 16), peer_label("To", other))),
      snapshots_out(snapshot_metrics(registry, "send", peer_label("To", other))),
      snapshots_in(snapshot_metrics(registry, "receive", peer_label("From", other))) {}

}  // namespace keelson::peer
