// The connections to one peer. Chooses a stream or the pipeline for each message.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/base/executor.h"
#include "raft/node/network.h"
#include "raft/peer/peer_state.h"
#include "raft/peer/pipeline.h"
#include "raft/peer/prober.h"
#include "raft/peer/snapshot_sender.h"
#include "raft/peer/stream_reader.h"
#include "raft/peer/stream_writer.h"

namespace keelson::peer {

// Thread-safe.
class Peer {
 public:
  // A `provisional` peer (a "remote" in etcd) knows this member but is not yet in the local
  // configuration. It has no streams; responses go through the pipeline, so that it can bring this
  // member up to date. Snapshots are sent on `tasks`.
  Peer(const Context& context, base::Executor& tasks, MemberId member, bool provisional);
  ~Peer() { stop(); }

  bool provisional() const { return provisional_; }
  void set_urls(std::vector<std::string> urls) { state_->set_urls(std::move(urls)); }
  std::optional<base::MonotonicTime> active_since() const { return state_->active_since(); }
  std::shared_ptr<PeerState> state() const { return state_; }

  void send(const core::Message& message);
  void send_snapshot(node::OutgoingSnapshot snapshot);
  void cancel_snapshots();
  // Serves the peer's request for a stream.
  std::unique_ptr<base::HttpReceiver> attach(StreamKind kind,
                                             std::shared_ptr<base::HttpAnswer> responder,
                                             bool term_bound) {
    return (kind == StreamKind::kAppends ? appends_out_ : messages_out_)
        ->attach(std::move(responder), term_bound);
  }
  bool accepts_term_bound() const { return messages_out_->accepts_term_bound(); }

  // Redials, sends link heartbeats and probes when due. Returns the time of the next call.
  base::MonotonicTime tick(base::MonotonicTime now);
  // Closes the streams and the pipeline. Snapshots in flight are cancelled asynchronously.
  void stop();

 private:
  const bool provisional_;
  const std::shared_ptr<PeerState> state_;
  const std::shared_ptr<Pipeline> pipeline_;
  const std::shared_ptr<StreamWriter> messages_out_, appends_out_;
  const std::shared_ptr<StreamReader> messages_in_, appends_in_;
  const std::shared_ptr<Prober> prober_;
  base::Executor& tasks_;
  base::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::weak_ptr<SnapshotSender>> snapshots_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::peer
