// Sends each message as a separate POST request. Used while a peer has no stream open, because it
// does not know this member yet or is still connecting.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "raft/core/message.h"
#include "raft/peer/peer_state.h"

namespace keelson::peer {

// Thread-safe. Kept alive by its owner and by the requests in flight, at most four.
class Pipeline : public std::enable_shared_from_this<Pipeline> {
 public:
  explicit Pipeline(std::shared_ptr<PeerState> peer) : peer_(std::move(peer)) {}

  // Returns false and drops the message if the queue is full.
  bool send(const core::Message& message);
  // Drops the queued messages. Requests in flight run to completion.
  void stop();

 private:
  struct Post {
    const char* path = nullptr;
    std::string body;
  };
  void post(Post message);
  void on_response(const PeerState::Address& address, const base::HttpResult& result);

  const std::shared_ptr<PeerState> peer_;
  base::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  int in_flight_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<Post> waiting_ ABSL_GUARDED_BY(mutex_);
};

// Returns why the peer did not accept a POST, or "" if it did. Notifies the node if the reason is
// that this member was removed.
std::string check_post_response(const PeerState& peer, const base::HttpResult& result);

}  // namespace keelson::peer
