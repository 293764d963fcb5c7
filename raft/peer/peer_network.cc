#include "raft/peer/peer_network.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "api/base/check.h"
#include "api/base/worker.h"
#include "raft/peer/peer_set.h"
#include "raft/peer/raft_handlers.h"

namespace keelson::peer {
namespace {

// How long the thread sleeps when nothing is due.
constexpr base::Duration kMaxSleep = std::chrono::seconds(10);
// Concurrent transfers to all peers together.
constexpr size_t kMaxOutgoingSnapshots = 16;

}  // namespace

class PeerNetwork::Impl {
 public:
  Impl(PeerOptions options, PeerDependencies deps)
      : worker_(deps.threads, "peers", [this] { return maintain_streams(); }),
        filter_(options.identity.self),
        context_{std::move(options.identity),
                 options.dial_timeout,
                 options.io_timeouts,
                 deps.clock,
                 deps.logger,
                 deps.metrics,
                 filter_,
                 [this] { wake(); }},
        tasks_(deps.threads, deps.clock,
               {.name = "snapshot-out", .max_threads = kMaxOutgoingSnapshots, .max_queued = 0}),
        peers_(context_, tasks_),
        handlers_(context_, peers_, deps.threads) {}

  void start(base::HttpClient& client, node::Inbound& node) {
    filter_.set_node(node);
    context_.client = &client;
    running_ = true;
    worker_.start();
  }

  void stop() {
    if (!running_.exchange(false)) return;
    worker_.stop();
    handlers_.stop();
    peers_.clear();
    tasks_.stop();
  }

  void wake() { worker_.wake(); }
  bool running() const { return running_; }
  const Context& context() const { return context_; }
  MessageFilter& filter() { return filter_; }
  PeerSet& peers() { return peers_; }
  RaftHandlers& handlers() { return handlers_; }

 private:
  // Redials them and sends link heartbeats. Returns the time until that is due again.
  base::Duration maintain_streams() {
    const base::MonotonicTime now = context_.clock.now();
    base::MonotonicTime next = now + kMaxSleep;
    for (const auto& peer : peers_.all()) next = std::min(next, peer->tick(now));
    return next - now;
  }

  base::Worker worker_;  // first, since the others wake it; stop() ends it
  MessageFilter filter_;
  Context context_;
  base::Executor tasks_;  // for outgoing snapshots
  PeerSet peers_;
  RaftHandlers handlers_;
  std::atomic<bool> running_{false};
};

PeerNetwork::PeerNetwork(PeerOptions options, PeerDependencies deps)
    : impl_(std::make_unique<Impl>(std::move(options), deps)) {}

PeerNetwork::~PeerNetwork() {
  stop();
}

base::HttpStreamRoutes PeerNetwork::routes() {
  return [impl = impl_.get()](const base::HttpRequest& head) -> base::HttpStreamHandler {
    return impl->running() ? impl->handlers().route(head) : nullptr;
  };
}

void PeerNetwork::start(base::HttpClient& client, node::Inbound& node) {
  impl_->start(client, node);
}

void PeerNetwork::stop() {
  impl_->stop();
}

Client PeerNetwork::client() {
  KEELSON_CHECK(impl_->context().client != nullptr, "start() was called");
  const auto find = [this](const std::string& url) -> std::shared_ptr<PeerState> {
    for (const auto& peer : impl_->peers().all()) {
      if (peer->state()->has_url(url)) return peer->state();
    }
    return nullptr;
  };
  return {*impl_->context().client, find};
}

void PeerNetwork::set_member(MemberId member, std::vector<std::string> peer_urls) {
  if (member == impl_->context().identity.self || impl_->filter().removed(member)) return;
  impl_->peers().set(member, std::move(peer_urls));
  impl_->wake();
}

void PeerNetwork::remove_member(MemberId member) {
  impl_->filter().remove(member);
  impl_->peers().remove(member);
  impl_->wake();
}

void PeerNetwork::send(std::vector<core::Message> messages) {
  if (!impl_->running()) return;
  std::shared_ptr<Peer> peer;
  MemberId to;
  for (const core::Message& message : messages) {
    KEELSON_CHECK(message.type != core::MessageType::kSnapshot,
                  "use send_snapshot() for snapshots");
    if (message.to != to) peer = impl_->peers().find(to = message.to);
    if (peer != nullptr) peer->send(message);
  }
}

void PeerNetwork::send_snapshot(node::OutgoingSnapshot snapshot) {
  if (!impl_->running()) return;
  const MemberId to = snapshot.message.to;
  const std::shared_ptr<Peer> peer = impl_->peers().find(to);
  if (peer == nullptr || peer->provisional())
    return impl_->filter().node().on_snapshot_sent(to, snapshot.message.snapshot->index, false);
  peer->send_snapshot(std::move(snapshot));
}

void PeerNetwork::cancel_snapshots() {
  for (const std::shared_ptr<Peer>& peer : impl_->peers().all()) peer->cancel_snapshots();
}

std::optional<base::MonotonicTime> PeerNetwork::active_since(MemberId member) {
  const std::shared_ptr<Peer> peer = impl_->peers().find(member);
  return peer == nullptr ? std::nullopt : peer->active_since();
}

bool PeerNetwork::accepts_term_bound(MemberId member) {
  const std::shared_ptr<Peer> peer = impl_->peers().find(member);
  return peer != nullptr && peer->accepts_term_bound();
}

}  // namespace keelson::peer
