// Per-peer metrics, with etcd's names.
#pragma once

#include "api/base/ids.h"
#include "api/base/metrics.h"

namespace keelson::peer {

// Thread-safe.
struct PeerMetrics {
  PeerMetrics(base::Registry& registry, MemberId self, MemberId other);

  base::Gauge& active;
  base::Counter& disconnected;
  base::Counter &sent_bytes, &sent_failures, &received_bytes, &received_failures;
  base::Histogram& round_trip_seconds;

  // Snapshots in one direction.
  struct Snapshots {
    base::Gauge& in_flight;
    base::Counter &succeeded, &failed;
    base::Histogram& seconds;  // duration of successful transfers
  };
  Snapshots snapshots_out, snapshots_in;
};

}  // namespace keelson::peer
