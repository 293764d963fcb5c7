#include "raft/peer/pipeline.h"

#include <utility>

#include "raft/core/message_codec.h"

namespace keelson::peer {
namespace {

// etcd's limits.
constexpr int kMaxInFlight = 4;
constexpr size_t kMaxWaitingMessages = 64;

// The message that crosses this limit is still queued, so any size can be sent.
constexpr size_t kMaxWaitingBytes = size_t{64} << 20;
constexpr size_t kMaxPostResponseBytes = 64 << 10;

}  // namespace

std::string check_post_response(const PeerState& peer, const base::HttpResult& result) {
  if (!result.error.empty()) return result.error;
  const base::HttpResponse& response = result.response;
  if (response.status == 204) return "";
  // Check the body too: etcd 3.6 also returns 403 for a message addressed to an earlier member at
  // the same URL.
  if (response.status == 403 && response.body.find("removed member") != std::string::npos)
    peer.context.filter.node().on_removed();
  return "peer responded with HTTP " + std::to_string(response.status) + " " +
         response.body.substr(0, response.body.find('\n'));
}

bool Pipeline::send(const core::Message& message) {
  Post encoded{core::is_term_bound(message) ? kTermBoundPath : "/raft", {}};
  core::encode(message, encoded.body);
  {
    const base::Lock lock(mutex_);
    if (stopped_) return true;
    if (in_flight_ == kMaxInFlight) {
      size_t bytes = 0;
      for (const Post& each : waiting_) bytes += each.body.size();
      if (waiting_.size() == kMaxWaitingMessages || bytes >= kMaxWaitingBytes) return false;
      waiting_.push_back(std::move(encoded));
      return true;
    }
    ++in_flight_;
  }
  post(std::move(encoded));
  return true;
}

void Pipeline::post(Post message) {
  const std::optional<PeerState::Address> address = peer_->address();
  if (!address) return on_response({}, {"peer has no valid URL", {}});
  base::HttpAsk call = peer_->make_request(*address, "POST", message.path);
  call.request.headers.emplace_back("content-type", "application/protobuf");
  peer_->metrics.sent_bytes.add(message.body.size());
  call.request.body = std::move(message.body);
  base::ask(*peer_->context.client, std::move(call), kMaxPostResponseBytes,
            [self = shared_from_this(), target = *address](const base::HttpResult& result) {
              self->on_response(target, result);
            });
}

void Pipeline::on_response(const PeerState::Address& address, const base::HttpResult& result) {
  if (const std::string error = check_post_response(*peer_, result); error.empty()) {
    peer_->mark_reachable(address.url);
    peer_->activate();
  } else {
    peer_->mark_unreachable(address);
    peer_->deactivate("write pipeline", error);
    peer_->metrics.sent_failures.add();
    peer_->context.filter.node().on_unreachable(peer_->id);
  }
  Post next;
  {
    const base::Lock lock(mutex_);
    if (waiting_.empty()) {
      --in_flight_;
      return;
    }
    next = std::move(waiting_.front());
    waiting_.pop_front();
  }
  post(std::move(next));
}

void Pipeline::stop() {
  const base::Lock lock(mutex_);
  stopped_ = true;
  waiting_.clear();
}

}  // namespace keelson::peer
