// etcd's feature gates, for --feature-gates.
#include "shim/config/flag_table.h"

namespace keelson::config {

namespace {

constexpr GateSpec kGateTable[] = {
    {"AllAlpha", false, "ALPHA", true},
    {"AllBeta", false, "BETA", true},
    {"CompactHashCheck", false, "ALPHA", true},
    {"FastLeaseKeepAlive", true, "BETA"},
    {"InitialCorruptCheck", false, "ALPHA", true},
    {"LeaseCheckpoint", false, "ALPHA", true},
    {"LeaseCheckpointPersist", false, "ALPHA", true},
    {"PriorityRequest", false, "ALPHA", true},
    {"SetMemberLocalAddr", false, "ALPHA", true},
    {"StopGRPCServiceOnDefrag", false, "ALPHA"},
    {"TxnModeWriteWithSharedBuffer", true, "BETA"},
};

}  // namespace

std::span<const GateSpec> gate_table() {
  return kGateTable;
}

}  // namespace keelson::config
