#include "raft/peer/snapshot_sender.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "api/base/bytes.h"
#include "raft/peer/frames.h"
#include "raft/peer/pipeline.h"

namespace keelson::peer {
namespace {

constexpr size_t kMaxQueuedSnapshotBytes = size_t{1} << 20;
constexpr size_t kMaxSnapshotResponseBytes = 256;
// The peer stops reading while it syncs, and a failure would repeat the whole transfer.
constexpr base::Duration kMinSnapshotWriteTimeout = std::chrono::seconds(30);
// The peer responds only after it has synced, and perhaps encrypted, the file. It may take this
// long, plus the file's size at this rate.
constexpr base::Duration kMinSnapshotResponseTimeout = std::chrono::minutes(5);
constexpr uint64_t kMinSnapshotSaveBytesPerSecond = uint64_t{4} << 20;

}  // namespace

// State shared by the thread that produces the file and the request's I/O thread.
class SnapshotSender::Body final : public node::BodySink {
 public:
  explicit Body(base::Counter& sent_bytes) : sent_bytes_(sent_bytes) {}
  // `open` starts the request and calls begin(). It runs only when the first chunk is ready:
  // preparing a large file takes longer than the peer waits on a silent connection.
  void open_on_demand(std::function<void()> open) { open_ = std::move(open); }
  bool write(std::string_view chunk) override {
    if (!open()) return false;
    base::Lock lock(mutex_);
    while (!ended_ && exchange_->queued_bytes() >= kMaxQueuedSnapshotBytes) lock.wait(changed_);
    if (ended_) return false;
    exchange_->send(base::Payload(std::string(chunk)));
    sent_bytes_.add(chunk.size());
    size_ += chunk.size();
    return true;
  }
  bool aborted() override {
    const base::Lock lock(mutex_);
    return stopped_ || ended_;
  }
  // Finishes the request, or cancels it if the file is incomplete, and waits for the result.
  base::HttpResult end(bool complete) {
    if ((!complete && open_ != nullptr) || !open()) return {"the snapshot was not produced", {}};
    const base::Duration timeout =
        kMinSnapshotResponseTimeout + std::chrono::seconds(size_ / kMinSnapshotSaveBytesPerSecond);
    base::Lock lock(mutex_);
    if (complete) {
      exchange_->finish();
      const auto ended = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return ended_; };
      if (lock.wait_for(changed_, timeout, ended)) return result_;
    }
    exchange_->cancel();
    while (!ended_) lock.wait(changed_);
    if (complete) return {"timed out waiting for the peer to save the snapshot", {}};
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
  // Returns false if the transfer was stopped before the request.
  bool open() {
    if (open_ == nullptr) return true;
    if (aborted()) return false;
    std::exchange(open_, nullptr)();
    return true;
  }

  base::Counter& sent_bytes_;
  std::function<void()> open_;  // this and size_ belong to the producing thread
  uint64_t size_ = 0;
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
  const Index index = snapshot_.message.snapshot->index;
  metrics.in_flight.add(1);
  KEELSON_LOG(context.logger, kInfo, "sending database snapshot", {"remote-peer-id", id},
              {"snapshot-index", index.value()});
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
  context.filter.node().on_snapshot_sent(peer_->id, index, error.empty());
}

base::HttpResult SnapshotSender::post(const PeerState::Address& address) {
  body_->open_on_demand([this, address] {
    base::HttpAsk call = peer_->make_request(address, "POST", "/raft/snapshot");
    call.request.headers.emplace_back("content-type", "application/octet-stream");
    add_framed(snapshot_.message, call.request.body);
    call.streamed = true;
    // Body::end() limits the wait for the response, because only it knows the size.
    call.patience = {base::Duration(0), std::max(call.patience.write, kMinSnapshotWriteTimeout)};
    base::HttpClient& client = *peer_->context.client;
    client.open(std::move(call), [this](std::shared_ptr<base::HttpSender> exchange) {
      body_->begin(std::move(exchange));
      return std::make_unique<Receiver>(body_);
    });
  });
  // The producer pins the store's state, which must not last while the peer saves the file.
  const bool complete = std::exchange(snapshot_.write, nullptr)(*body_);
  return body_->end(complete);
}

void SnapshotSender::stop() {
  body_->stop();
}

}  // namespace keelson::peer
