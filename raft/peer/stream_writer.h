// Sends one stream to one peer, once the peer has requested it.
#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "api/base/http_stream.h"
#include "raft/peer/frames.h"
#include "raft/peer/peer_state.h"

namespace keelson::peer {

// Thread-safe. Kept alive by its owner and by the request in flight.
class StreamWriter : public std::enable_shared_from_this<StreamWriter> {
 public:
  StreamWriter(std::shared_ptr<PeerState> peer, StreamKind kind)
      : peer_(std::move(peer)), kind_(kind) {}

  // Responds to the peer's request for the stream. A previous stream is flushed and closed.
  std::unique_ptr<base::HttpReceiver> attach(std::shared_ptr<base::HttpAnswer> responder,
                                             bool term_bound);
  // Whether the last request had kTermBoundHeader, even if its stream has ended.
  bool accepts_term_bound() const { return term_bound_; }

  enum class SendResult : uint8_t { kQueued, kNoStream, kFull };
  // Returns kFull and drops the message if the peer reads too slowly.
  SendResult send(const core::Message& message);

  // Sends a link heartbeat if one is due. Returns the time of the next call.
  base::MonotonicTime tick(base::MonotonicTime now);
  // Closes the stream and rejects new ones.
  void stop();

 private:
  class Receiver;
  void detach(const base::HttpAnswer& responder, std::string_view error);
  void write(Chunks chunks) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<PeerState> peer_;
  const StreamKind kind_;
  base::Mutex mutex_;
  std::atomic<bool> term_bound_{false};  // written under mutex_
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::shared_ptr<base::HttpAnswer> responder_ ABSL_GUARDED_BY(mutex_);  // null without a stream
  std::unique_ptr<FrameWriter> frames_ ABSL_GUARDED_BY(mutex_);
  size_t largest_ ABSL_GUARDED_BY(mutex_) = 0;  // bytes of the largest message that may be queued
  bool full_ ABSL_GUARDED_BY(mutex_) = false;
  base::MonotonicTime next_heartbeat_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::peer
