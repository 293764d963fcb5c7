#include "raft/peer/stream_reader.h"

#include <utility>

#include "api/base/bytes.h"

namespace keelson::peer {
namespace {

// Of an answer that refuses the stream.
constexpr size_t kMostText = 256;
constexpr base::MonotonicTime kNoReadDeadline{base::Duration::max()};

}  // namespace

std::string_view name_of(StreamKind kind) {
  return kind == StreamKind::kMessages ? "message" : "msgapp";
}

// Runs on an io thread.
class StreamReader::Receiver final : public base::HttpReceiver {
 public:
  Receiver(std::shared_ptr<StreamReader> reader, Contact::Address address,
           std::shared_ptr<base::HttpSender> exchange)
      : reader_(std::move(reader)),
        member_(*reader_->member_),
        address_(std::move(address)),
        exchange_(std::move(exchange)) {}

  void on_head(base::HttpResponse head) override {
    status_ = head.status;
    if (status_ != 200) return;
    frames_ = make_reader(reader_->kind_, member_.shared.identity.self, member_.id);
    member_.on_heard();
    log_change("established TCP streaming connection with remote peer", "");
  }

  bool on_data(std::string_view piece) override {
    if (frames_ == nullptr) {
      text_.append(piece.substr(0, kMostText - text_.size()));
      return true;
    }
    if (!wrong_.empty()) return true;
    member_.figures.received_bytes.add(piece.size());
    std::vector<core::Message> messages;
    wrong_ = frames_->read(piece, messages);
    for (core::Message& message : messages) (void)member_.shared.gate.take(std::move(message));
    if (wrong_.empty()) return true;
    member_.figures.received_failures.add();
    exchange_->cancel();
    return true;
  }

  void on_whole() override {}

  void on_end(std::string_view error) override {
    if (!reader_->stopped()) report(wrong_.empty() ? error : wrong_);
    reader_->on_over();
    if (status_ == 410) member_.shared.gate.node().on_removed();
  }

 private:
  void report(std::string_view error) {
    const std::string stream = "stream " + std::string(name_of(reader_->kind_));
    if (frames_ != nullptr) {
      // Without an error the other end has closed it, and may have opened another one.
      if (!error.empty()) member_.on_failed("read " + stream, error);
      log_change("lost TCP streaming connection with remote peer", error);
    } else {
      member_.failed_at(address_);
      member_.on_failed("dial " + stream, status_ == 0 ? std::string(error) : refusal_text());
    }
  }
  void log_change(const char* what, std::string_view error) const {
    KEELSON_LOG(member_.shared.logger, kInfo, what, {"stream-reader-type", name_of(reader_->kind_)},
                {"remote-peer-id", base::hex_id(member_.id.value())}, {"error", error});
  }
  std::string refusal_text() const {
    const std::string_view line = std::string_view(text_).substr(0, text_.find('\n'));
    return "it answered " + std::to_string(status_) + " " + std::string(line);
  }

  const std::shared_ptr<StreamReader> reader_;
  Contact& member_;
  const Contact::Address address_;
  const std::shared_ptr<base::HttpSender> exchange_;
  int status_ = 0;
  std::unique_ptr<FrameReader> frames_;  // while the stream is read
  std::string text_, wrong_;
};

base::MonotonicTime StreamReader::tick(base::MonotonicTime now) {
  {
    const base::Lock lock(mutex_);
    if (stopped_ || asked_) return kNoReadDeadline;
    if (now < next_) return next_;
    next_ = now + kRedial;
    asked_ = true;
  }
  ask();
  return kNoReadDeadline;
}

void StreamReader::ask() {
  const std::optional<Contact::Address> address = member_->address();
  if (!address) return on_over();
  const std::string self = base::hex_id(member_->shared.identity.self.value());
  base::HttpAsk ask =
      member_->ask(*address, "GET", "/raft/stream/" + std::string(name_of(kind_)) + "/" + self);
  ask.request.headers.emplace_back("x-raft-to", base::hex_id(member_->id.value()));
  member_->shared.client->open(std::move(ask), [&](std::shared_ptr<base::HttpSender> exchange) {
    const base::Lock lock(mutex_);
    if (stopped_) exchange->cancel();
    exchange_ = exchange;
    return std::make_unique<Receiver>(shared_from_this(), *address, std::move(exchange));
  });
}

void StreamReader::on_over() {
  {
    const base::Lock lock(mutex_);
    asked_ = false;
    exchange_ = nullptr;
    if (stopped_) return;
  }
  member_->shared.wake();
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
