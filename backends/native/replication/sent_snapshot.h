// Builds the snapshot that the leader sends to a follower, in etcd's format.
#pragma once

#include <memory>

#include "api/base/log.h"
#include "backends/contract/checkpoint.h"
#include "raft/node/network.h"

namespace keelson::native {

// Adds the metadata of `source` to Raft's `message`. The database file is generated while it is
// sent, on the network's thread; `logger` outlives the transfer.
node::OutgoingSnapshot sent_snapshot(core::Message message,
                                     std::shared_ptr<const backends::CheckpointSource> source,
                                     base::Logger& logger);

}  // namespace keelson::native
