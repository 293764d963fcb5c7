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
// The member answers when the file is on its disk.
constexpr base::Duration kSyncPatience = std::chrono::minutes(5);

}  // namespace

// What the thread that writes shares with the io thread of the exchange.
class SnapshotSender::Body final : public node::BodySink {
 public:
  explicit Body(base::Counter& sent_bytes) : sent_bytes_(sent_bytes) {}
  bool write(std::string_view piece) override {
    base::Lock lock(mutex_);
    while (!over_ && exchange_->queued_bytes() >= kMaxQueuedSnapshotBytes) lock.wait(changed_);
    if (over_) return false;
    exchange_->send(base::Payload(std::string(piece)));
    sent_bytes_.add(piece.size());
    return true;
  }
  // The file is whole, or not. Returns the member's answer.
  base::HttpResult end(bool whole) {
    base::Lock lock(mutex_);
    if (whole)
      exchange_->finish();
    else
      exchange_->cancel();
    while (!over_) lock.wait(changed_);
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
    over_ = true;
    result_ = std::move(result);
    changed_.notify_all();
  }

 private:
  base::Counter& sent_bytes_;
  base::Mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<base::HttpSender> exchange_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false, over_ ABSL_GUARDED_BY(mutex_) = false;
  base::HttpResult result_ ABSL_GUARDED_BY(mutex_);
};

class SnapshotSender::Receiver final : public base::HttpReceiver {
 public:
  explicit Receiver(std::shared_ptr<Body> body) : body_(std::move(body)) {}
  void on_head(base::HttpResponse head) override { result_.response = std::move(head); }
  bool on_data(std::string_view piece) override {
    std::string& text = result_.response.body;
    text.append(piece.substr(
        0, kMaxSnapshotResponseBytes - std::min(kMaxSnapshotResponseBytes, text.size())));
    return true;
  }
  void on_whole() override {}
  void on_writable() override { body_->on_writable(); }
  void on_end(std::string_view error) override {
    // A member that refuses the file closes before it is whole, and its answer says why.
    if (result_.response.body.empty()) result_.error = error;
    body_->on_end(std::move(result_));
  }

 private:
  const std::shared_ptr<Body> body_;
  base::HttpResult result_;
};

SnapshotSender::SnapshotSender(std::shared_ptr<Contact> member, node::OutgoingSnapshot snapshot)
    : member_(std::move(member)),
      snapshot_(std::move(snapshot)),
      body_(std::make_shared<Body>(member_->figures.sent_bytes)) {}

SnapshotSender::~SnapshotSender() = default;

void SnapshotSender::run() {
  const std::string id = base::hex_id(member_->id.value());
  const Shared& shared = member_->shared;
  const base::MonotonicTime start = shared.clock.now();
  const Figures::Snapshots& figures = member_->figures.snapshots_out;
  figures.under_way.add(1);
  KEELSON_LOG(shared.logger, kInfo, "sending database snapshot", {"remote-peer-id", id},
              {"snapshot-index", snapshot_.message.snapshot->index.value()});
  const std::optional<Contact::Address> address = member_->address();
  const std::string error =
      address ? verdict(*member_, post(*address)) : std::string("it has no usable peer URL");
  if (error.empty()) {
    member_->on_heard();
    const base::Duration took = shared.clock.now() - start;
    figures.seconds.observe(std::chrono::duration<double>(took).count());
    KEELSON_LOG(shared.logger, kInfo, "sent database snapshot", {"remote-peer-id", id},
                {"took", took});
  } else {
    if (address) member_->failed_at(*address);
    member_->on_failed("post snapshot", error);
    KEELSON_LOG(shared.logger, kWarn, "failed to send database snapshot", {"remote-peer-id", id},
                {"error", error});
    shared.gate.node().on_unreachable(member_->id);
  }
  (error.empty() ? figures.whole : figures.failed).add();
  figures.under_way.add(-1);
  shared.gate.node().on_snapshot_sent(member_->id, error.empty());
}

base::HttpResult SnapshotSender::post(const Contact::Address& address) {
  base::HttpAsk ask = member_->ask(address, "POST", "/raft/snapshot");
  ask.request.headers.emplace_back("content-type", "application/octet-stream");
  add_framed(snapshot_.message, ask.request.body);
  ask.streamed = true;
  ask.patience.read = kSyncPatience;
  member_->shared.client->open(std::move(ask), [this](std::shared_ptr<base::HttpSender> exchange) {
    body_->begin(std::move(exchange));
    return std::make_unique<Receiver>(body_);
  });
  return body_->end(snapshot_.write(*body_));
}

void SnapshotSender::stop() {
  body_->stop();
}

}  // namespace keelson::peer
