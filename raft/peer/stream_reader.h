// Receives one stream from one peer, and redials it until stopped.
#pragma once

#include <memory>

#include "api/base/http_stream.h"
#include "raft/peer/frames.h"
#include "raft/peer/peer_state.h"

namespace keelson::peer {

// Returns "message" or "msgapp", as in the stream's URL path.
std::string_view stream_name(StreamKind kind);

// Thread-safe. Kept alive by its owner and by the request in flight.
class StreamReader : public std::enable_shared_from_this<StreamReader> {
 public:
  StreamReader(std::shared_ptr<PeerState> peer, StreamKind kind)
      : peer_(std::move(peer)), kind_(kind) {}

  // Dials if there is no stream, at most ten times a second. Returns the time of the next call.
  base::MonotonicTime tick(base::MonotonicTime now);
  // Closes the stream and stops redialing.
  void stop();

 private:
  class Receiver;
  void dial();
  bool stopped();
  void on_closed();

  const std::shared_ptr<PeerState> peer_;
  const StreamKind kind_;
  base::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  bool in_flight_ ABSL_GUARDED_BY(mutex_) = false;
  base::MonotonicTime next_dial_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<base::HttpSender> exchange_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::peer
