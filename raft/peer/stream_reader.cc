#include "raft/peer/stream_reader.h"

#include <utility>

#include "api/base/bytes.h"

namespace keelson::peer {
namespace {

// How much of an error response is kept.
constexpr size_t kMaxErrorBodyBytes = 256;
constexpr base::MonotonicTime kNoReadDeadline{base::Duration::max()};

}  // namespace

std::string_view stream_name(StreamKind kind) {
  return kind == StreamKind::kMessages ? "message" : "msgapp";
}

// Runs on an I/O thread.
class StreamReader::Receiver final : public base::HttpReceiver {
 public:
  Receiver(std::shared_ptr<StreamReader> reader, PeerState::Address address,
           std::shared_ptr<base::HttpSender> exchange)
      : reader_(std::move(reader)),
        peer_(*reader_->peer_),
        address_(std::move(address)),
        exchange_(std::move(exchange)) {}

  void on_head(base::HttpResponse head) override {
    status_ = head.status;
    const std::string own_cluster = base::hex_id(peer_.context.identity.cluster.value());
    unknown_sender_ =
        status_ == 404 && base::header(head.headers, "x-etcd-cluster-id") == own_cluster;
    if (status_ != 200) return;
    frames_ = make_reader(reader_->kind_, peer_.context.identity.self, peer_.id);
    peer_.set_incoming_stream(reader_->kind_, address_.url);
    peer_.mark_reachable(address_.url);
    peer_.activate();
    log_change("established TCP streaming connection with remote peer", "");
  }

  bool on_data(std::string_view chunk) override {
    if (frames_ == nullptr) {
      error_body_.append(chunk.substr(0, kMaxErrorBodyBytes - error_body_.size()));
      return true;
    }
    if (!error_.empty()) return true;
    peer_.metrics.received_bytes.add(chunk.size());
    std::vector<core::Message> messages;
    error_ = frames_->read(chunk, messages);
    for (core::Message& message : messages) (void)peer_.context.filter.deliver(std::move(message));
    if (error_.empty()) return true;
    peer_.metrics.received_failures.add();
    exchange_->cancel();
    return true;
  }

  void on_whole() override {}

  void on_end(std::string_view error) override {
    peer_.set_incoming_stream(reader_->kind_, "");
    if (!reader_->stopped()) report(error_.empty() ? error : error_);
    reader_->on_closed();
    if (status_ == 410) peer_.context.filter.node().on_removed();
  }

 private:
  void report(std::string_view error) {
    const std::string stream = "stream " + std::string(stream_name(reader_->kind_));
    if (frames_ != nullptr) {
      // No error means that the peer closed the stream, possibly to replace it.
      if (!error.empty()) peer_.deactivate("read " + stream, error);
      log_change("lost TCP streaming connection with remote peer", error);
    } else {
      if (unknown_sender_) {
        peer_.mark_refused(address_);
      } else {
        peer_.mark_unreachable(address_);
      }
      peer_.deactivate("dial " + stream, status_ == 0 ? std::string(error) : response_error());
    }
  }
  void log_change(const char* message, std::string_view error) const {
    KEELSON_LOG(peer_.context.logger, kInfo, message,
                {"stream-reader-type", stream_name(reader_->kind_)},
                {"remote-peer-id", base::hex_id(peer_.id.value())}, {"error", error});
  }
  std::string response_error() const {
    const std::string_view line = std::string_view(error_body_).substr(0, error_body_.find('\n'));
    return "peer responded with HTTP " + std::to_string(status_) + " " + std::string(line);
  }

  const std::shared_ptr<StreamReader> reader_;
  PeerState& peer_;
  const PeerState::Address address_;
  const std::shared_ptr<base::HttpSender> exchange_;
  int status_ = 0;
  bool unknown_sender_ = false;  // a member of this cluster has said that it does not know this one
  std::unique_ptr<FrameReader> frames_;  // set once the stream is established
  std::string error_body_, error_;
};

base::MonotonicTime StreamReader::tick(base::MonotonicTime now) {
  {
    const base::Lock lock(mutex_);
    if (stopped_ || in_flight_) return kNoReadDeadline;
    if (now < next_dial_) return next_dial_;
    next_dial_ = now + kRedialInterval;
    in_flight_ = true;
  }
  dial();
  return kNoReadDeadline;
}

void StreamReader::dial() {
  const std::optional<PeerState::Address> address = peer_->address();
  if (!address) return on_closed();
  const std::string self = base::hex_id(peer_->context.identity.self.value());
  base::HttpAsk call = peer_->make_request(
      *address, "GET", "/raft/stream/" + std::string(stream_name(kind_)) + "/" + self);
  call.request.headers.emplace_back("x-raft-to", base::hex_id(peer_->id.value()));
  call.request.headers.emplace_back(kTermBoundHeader, "true");
  peer_->context.client->open(std::move(call), [&](std::shared_ptr<base::HttpSender> exchange) {
    const base::Lock lock(mutex_);
    if (stopped_) exchange->cancel();
    exchange_ = exchange;
    return std::make_unique<Receiver>(shared_from_this(), *address, std::move(exchange));
  });
}

void StreamReader::on_closed() {
  {
    const base::Lock lock(mutex_);
    in_flight_ = false;
    exchange_ = nullptr;
    if (stopped_) return;
  }
  peer_->context.wake();
}

bool StreamReader::stopped() {
  const base::Lock lock(mutex_);
  return stopped_;
}

void StreamReader::stop() {
  const base::Lock lock(mutex_);
  stopped_ = true;
  if (exchange_ != nullptr) exchange_->cancel();
}

}  // namespace keelson::peer
