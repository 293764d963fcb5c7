// The figures that the server reports about itself, in the console and in `keelson doctor`. The
// code that makes a metric says which of them it counts towards, so no reader depends on a metric's
// name or labels.
#pragma once

#include <cstdint>

namespace keelson::base {

struct Vital {
  enum Kind : uint8_t {
    kNone,
    // Counters and gauges.
    kDataMemoryBytes,
    kLeaderChanges,
    kWatches,
    kPeerConnections,  // with `peer`
    kDifferingPeers,
    kOtherPrimaries,
    kEncryptionConfigRefused,
    kFailingKmsPlugins,
    // Histograms, in seconds.
    kWriteLatency,
    kReadLatency,
    kLogSyncLatency,
    kCheckpointLatency,
    kApplyLatency,
  };

  Kind kind = kNone;
  uint64_t peer = 0;  // a member's ID

  bool operator==(const Vital&) const = default;
};

}  // namespace keelson::base
