#include "raft/peer/stream_writer.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "raft/peer/stream_reader.h"

namespace keelson::peer {
namespace {

// The queue limit for a slow peer. Further messages are dropped; Raft resends from its log.
constexpr size_t kMaxQueuedStreamBytes = size_t{64} << 20;
constexpr base::MonotonicTime kNever{base::Duration::max()};

}  // namespace

// Runs on an I/O thread.
class StreamWriter::Receiver final : public base::HttpReceiver {
 public:
  Receiver(std::shared_ptr<StreamWriter> writer, std::shared_ptr<base::HttpAnswer> responder)
      : writer_(std::move(writer)), responder_(std::move(responder)) {}
  bool on_data(std::string_view) override { return true; }
  void on_whole() override {}
  void on_end(std::string_view error) override { writer_->detach(*responder_, error); }

 private:
  const std::shared_ptr<StreamWriter> writer_;
  const std::shared_ptr<base::HttpAnswer> responder_;
};

std::unique_ptr<base::HttpReceiver> StreamWriter::attach(
    std::shared_ptr<base::HttpAnswer> responder, bool term_bound) {
  const Context& context = peer_->context;
  auto receiver = std::make_unique<Receiver>(shared_from_this(), responder);
  responder->set_patience({base::Duration(0), context.io_timeouts.write});
  {
    // Under the lock: once the peer has the response, messages take this stream.
    const base::Lock lock(mutex_);
    responder->respond({200,
                        {{"x-server-version", std::string(base::kEtcdVersion)},
                         {"x-etcd-cluster-id", base::hex_id(context.identity.cluster.value())}},
                        ""});
    if (stopped_) {
      responder->finish();
      return receiver;
    }
    if (responder_ != nullptr) responder_->finish();
    responder_ = std::move(responder);
    term_bound_ = term_bound;
    peer_->set_outgoing_stream(kind_, true);
    frames_ = make_writer(kind_);
    next_heartbeat_ = context.clock.now() + kLinkHeartbeatInterval;
  }
  peer_->activate();
  context.wake();  // to schedule link heartbeats
  return receiver;
}

void StreamWriter::detach(const base::HttpAnswer& responder, std::string_view error) {
  {
    const base::Lock lock(mutex_);
    if (responder_.get() != &responder) return;  // a newer stream has replaced it
    responder_ = nullptr;
    peer_->set_outgoing_stream(kind_, false);
    if (stopped_) return;
  }
  peer_->deactivate("write stream " + std::string(stream_name(kind_)), error);
  peer_->context.filter.node().on_unreachable(peer_->id);
}

StreamWriter::SendResult StreamWriter::send(const core::Message& message) {
  const base::Lock lock(mutex_);
  if (responder_ == nullptr || (core::is_term_bound(message) && !term_bound_))
    return SendResult::kNoStream;
  // The largest message does not count, or one large request would drop everything after it.
  const size_t queued = responder_->queued_bytes();
  largest_ = std::min(largest_, queued);
  const bool was_full = std::exchange(full_, queued - largest_ >= kMaxQueuedStreamBytes);
  if (full_ && !was_full)
    KEELSON_LOG(
        peer_->context.logger, kWarn, "dropped internal Raft message since sending buffer is full",
        {"remote-peer-id", base::hex_id(peer_->id.value())},
        {"remote-peer-name", stream_name(kind_)},
        {"advice", "Raft retries; if this persists, check the bandwidth and the peer's disk"});
  if (full_) return SendResult::kFull;
  Chunks chunks;
  frames_->add(message, chunks);
  write(std::move(chunks));
  return SendResult::kQueued;
}

void StreamWriter::write(Chunks chunks) {
  size_t bytes = 0;
  for (base::Payload& chunk : chunks.take()) {
    bytes += chunk.size();
    peer_->metrics.sent_bytes.add(chunk.size());
    responder_->send(std::move(chunk));
  }
  largest_ = std::max(largest_, bytes);
}

base::MonotonicTime StreamWriter::tick(base::MonotonicTime now) {
  const base::Lock lock(mutex_);
  if (responder_ == nullptr) return kNever;
  if (now < next_heartbeat_) return next_heartbeat_;
  Chunks chunks;
  frames_->add_heartbeat(chunks);
  write(std::move(chunks));
  return next_heartbeat_ = now + kLinkHeartbeatInterval;
}

void StreamWriter::stop() {
  const base::Lock lock(mutex_);
  stopped_ = true;
  if (responder_ != nullptr) responder_->finish();
}

}  // namespace keelson::peer
