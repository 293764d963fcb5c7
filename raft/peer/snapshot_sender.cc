#include "raft/peer/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "raft/peer/frames.h"
#include "raft/peer/pipeline.h"

namespace keelson::peer {
namespace {

constexpr size_t kMaxQueuedSnapshotBytes = size_t{1} << 20;
constexpr size_t kMaxSnapshotResponseBytes = 256;
// The peer responds only after it has synced the file.
constexpr base::Duration kSnapshotResponseTimeout = std::chrono::minutes(5);

}  // namespace

// State shared by the thread that produces the file and the request's I/O thread.
class SnapshotSender::Body final : public node::BodySink {
 public:
  explicit Body(base::Counter& sent_bytes) : sent_bytes_(sent_bytes) {}
  bool write(std::string_view chunk) override {
    base::Lock lock(mutex_);
    while (!ended_ && exchange_->queued_bytes() >= kMaxQueuedSnapshotBytes) lock.wait(changed_);
    if (ended_) return false;
    exchange_->send(base::Payload(std::string(chunk)));
    sent_bytes_.add(chunk.size());
    return true;
  }
  // Finishes the request, or cancels it if the file is incomplete, and waits for the result.
  base::HttpResult end(bool complete) {
    base::Lock lock(mutex_);
    if (complete)
      exchange_->finish();
    else
      exchange_->cancel();
    while (!ended_) lock.wait(changed_);
    return result_;
  }

  void begin(std::shared_ptr<base::HttpSender> exchange) {
    const base::Lock lock(mutex_);
    exchange_ = std::move(exchange);
    if (stopped_) exchange_->cancel();
  }
  void stop() {
    const base::Lock lock(mutex_);
    stopped_ = true;
    if (exchange_ != nullptr) exchange_->cancel();
  }
  void on_writable() {
    const base::Lock lock(mutex_);
    changed_.notify_all();
  }
  void on_end(base::HttpResult result) {
    const base::Lock lock(mutex_);
    ended_ = true;
    result_ = std::move(result);
    changed_.notify_all();
  }

 private:
  base::Counter& sent_bytes_;
  base::Mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<base::HttpSender> exchange_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false, ended_ ABSL_GUARDED_BY(mutex_) = false;
  base::HttpResult result_ ABSL_GUARDED_BY(mutex_);
};

class SnapshotSender::Receiver final : public base::HttpReceiver {
 public:
  explicit Receiver(std::shared_ptr<Body> body) : body_(std::move(body)) {}
  void on_head(base::HttpResponse head) override { result_.response = std::move(head); }
  bool on_data(std::string_view chunk) override {
    std::string& text = result_.response.body;
    text.append(chunk.substr(
        0, kMaxSnapshotResponseBytes - std::min(kMaxSnapshotResponseBytes, text.size())));
    return true;
  }
  void on_whole() override {}
  void on_writable() override { body_->on_writable(); }
  void on_end(std::string_view error) override {
    // A peer that rejects the snapshot closes the connection early; its response has the reason.
    if (result_.response.body.empty()) result_.error = error;
    body_->on_end(std::move(result_));
  }

 private:
  const std::shared_ptr<Body> body_;
  base::HttpResult result_;
};

SnapshotSender::SnapshotSender(std::shared_ptr<PeerState> peer, node::OutgoingSnapshot snapshot)
    : peer_(std::move(peer)),
      snapshot_(std::move(snapshot)),
      body_(std::make_shared<Body>(peer_->metrics.sent_bytes)) {}

SnapshotSender::~SnapshotSender() = default;

void SnapshotSender::run() {
  const std::string id = base::hex_id(peer_->id.value());
  const Context& context = peer_->context;
  const base::MonotonicTime start = context.clock.now();
  const PeerMetrics::Snapshots& metrics = peer_->metrics.snapshots_out;
  metrics.in_flight.add(1);
  KEELSON_LOG(context.logger, kInfo, "sending database snapshot", {"remote-peer-id", id},
              {"snapshot-index", snapshot_.message.snapshot->index.value()});
  const std::optional<PeerState::Address> address = peer_->address();
  const std::string error =
      address ? check_post_response(*peer_, post(*address)) : std::string("peer has no valid URL");
  if (error.empty()) {
    peer_->activate();
    const base::Duration took = context.clock.now() - start;
    metrics.seconds.observe(std::chrono::duration<double>(took).count());
    KEELSON_LOG(context.logger, kInfo, "sent database snapshot", {"remote-peer-id", id},
                {"took", took});
  } else {
    if (address) peer_->mark_unreachable(*address);
    peer_->deactivate("post snapshot", error);
    KEELSON_LOG(context.logger, kWarn, "failed to send database snapshot", {"remote-peer-id", id},
                {"error", error});
    context.filter.node().on_unreachable(peer_->id);
  }
  (error.empty() ? metrics.succeeded : metrics.failed).add();
  metrics.in_flight.add(-1);
  context.filter.node().on_snapshot_sent(peer_->id, error.empty());
}

base::HttpResult SnapshotSender::post(const PeerState::Address& address) {
  base::HttpAsk call = peer_->make_request(address, "POST", "/raft/snapshot");
  call.request.headers.emplace_back("content-type", "application/octet-stream");
  add_framed(snapshot_.message, call.request.body);
  call.streamed = true;
  call.patience.read = kSnapshotResponseTimeout;
  peer_->context.client->open(std::move(call), [this](std::shared_ptr<base::HttpSender> exchange) {
    body_->begin(std::move(exchange));
    return std::make_unique<Receiver>(body_);
  });
  return body_->end(snapshot_.write(*body_));
}

void SnapshotSender::stop() {
  body_->stop();
}

}  // namespace keelson::peer
