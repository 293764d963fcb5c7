// Receives snapshots from peers. The request body is the Raft message followed by the database
// file. A background thread writes the file, with backpressure on the sender.
#pragma once

#include <memory>
#include <vector>

#include "api/base/executor.h"
#include "api/base/http_stream.h"
#include "raft/peer/peer_set.h"

namespace keelson::peer {

// Thread-safe.
class SnapshotReceiver {
 public:
  SnapshotReceiver(const Context& context, const PeerSet& peers, base::Threads& threads);
  // Starts receiving a snapshot request.
  std::unique_ptr<base::HttpReceiver> open(std::shared_ptr<base::HttpAnswer> responder);
  // Aborts the transfers in progress and rejects new ones.
  void stop();

 private:
  class Transfer;
  class Receiver;
  // False if it has rejected the transfer, with a response.
  bool start(const std::shared_ptr<Transfer>& transfer);

  const Context& context_;
  const PeerSet& peers_;
  base::Executor tasks_;
  base::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::weak_ptr<Transfer>> transfers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::peer
