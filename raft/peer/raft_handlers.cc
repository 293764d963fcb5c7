#include "raft/peer/raft_handlers.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "raft/peer/frames.h"
#include "raft/peer/responses.h"

namespace keelson::peer {
namespace {

constexpr std::string_view kStreamPrefix = "/raft/stream/";
// Messages up to this size are accepted even while large ones use up the shared limit.
constexpr size_t kSmallMessageBytes = size_t{64} << 10;

// Discards the body of a request that has already been rejected.
class DiscardingReceiver final : public base::HttpReceiver {
 public:
  bool on_data(std::string_view) override { return true; }
  void on_whole() override {}
  void on_end(std::string_view) override {}
};

// Reads the single message of a POST /raft.
class MessageReceiver final : public base::HttpReceiver {
 public:
  MessageReceiver(const Context& context, std::shared_ptr<base::HttpAnswer> responder,
                  std::shared_ptr<std::atomic<size_t>> total_bytes)
      : context_(context), responder_(std::move(responder)), total_bytes_(std::move(total_bytes)) {
    responder_->set_patience(context.io_timeouts);
  }
  bool on_data(std::string_view chunk) override {
    if (rejected_) return true;
    body_.append(chunk);
    const size_t total = *total_bytes_ += chunk.size();
    if (total <= kMaxRecordBytes || body_.size() <= kSmallMessageBytes) return true;
    rejected_ = true;
    take_body();
    respond(400, "error reading raft message");
    return true;
  }
  void on_whole() override {
    if (rejected_) return;
    core::Message message;
    if (!decode_message(take_body(), message))
      return respond(400, "error unmarshalling raft message");
    // etcd 3.7 intends to return 403 here, which stops the sender for good, but returns 500.
    if (!context_.filter.deliver(std::move(message)))
      return respond(500, "error processing raft message");
    respond(204);
  }
  void on_end(std::string_view) override { take_body(); }

 private:
  std::string take_body() {
    *total_bytes_ -= body_.size();
    return std::exchange(body_, {});
  }
  void respond(int status, std::string_view text = "") {
    send_response(*responder_, context_.identity.cluster, status, text);
  }

  const Context& context_;
  const std::shared_ptr<base::HttpAnswer> responder_;
  const std::shared_ptr<std::atomic<size_t>> total_bytes_;
  std::string body_;
  bool rejected_ = false;
};

}  // namespace

base::HttpStreamHandler RaftHandlers::route(const base::HttpRequest& head) {
  Receiver (RaftHandlers::*handler)(const base::HttpRequest&, const Responder&) = nullptr;
  if (head.path == "/raft" || head.path == kTermBoundPath) handler = &RaftHandlers::handle_message;
  if (head.path == "/raft/snapshot") handler = &RaftHandlers::handle_snapshot;
  if (head.path.starts_with(kStreamPrefix)) handler = &RaftHandlers::handle_stream;
  if (handler == nullptr) return nullptr;
  return [this, handler](const base::HttpRequest& request, const Responder& responder) -> Receiver {
    Receiver receiver = (this->*handler)(request, responder);
    return receiver != nullptr ? std::move(receiver) : std::make_unique<DiscardingReceiver>();
  };
}

bool RaftHandlers::reject_if_invalid(const base::HttpRequest& head, std::string_view method,
                                     base::HttpAnswer& responder) {
  if (head.method != method) {
    responder.respond(base::method_not_allowed(method));
    responder.finish();
    return true;
  }
  const std::string error = compatibility_error(head.headers, context_.identity.cluster);
  if (error.empty()) return false;
  KEELSON_LOG(context_.logger, kWarn, "rejected a request from an incompatible peer",
              {"error", error}, {"remote-peer-id", base::header(head.headers, "x-server-from")},
              {"remote-peer-server-version", base::header(head.headers, "x-server-version")},
              {"remote-peer-cluster-id", base::header(head.headers, "x-etcd-cluster-id")});
  send_response(responder, context_.identity.cluster, 412, error);
  return true;
}

// The sender may be a member that is not in the local configuration yet.
void RaftHandlers::register_sender(const base::HttpRequest& head) {
  const std::optional<MemberId> from = parse_id(base::header(head.headers, "x-server-from"));
  const std::string_view urls = base::header(head.headers, "x-peerurls");
  if (!from || urls.empty() || *from == context_.identity.self || context_.filter.removed(*from))
    return;
  peers_.add_provisional(*from, split_urls(urls));
}

RaftHandlers::Receiver RaftHandlers::handle_message(const base::HttpRequest& head,
                                                    const Responder& responder) {
  if (reject_if_invalid(head, "POST", *responder)) return nullptr;
  register_sender(head);
  return std::make_unique<MessageReceiver>(context_, responder, posted_bytes_);
}

RaftHandlers::Receiver RaftHandlers::handle_snapshot(const base::HttpRequest& head,
                                                     const Responder& responder) {
  if (reject_if_invalid(head, "POST", *responder)) return nullptr;
  register_sender(head);
  return snapshots_.open(responder);
}

RaftHandlers::Receiver RaftHandlers::handle_stream(const base::HttpRequest& head,
                                                   const Responder& responder) {
  if (reject_if_invalid(head, "GET", *responder)) return nullptr;
  const auto reject = [&](int status, std::string_view text) {
    send_response(*responder, context_.identity.cluster, status, text);
    return nullptr;
  };
  const std::string_view rest = std::string_view(head.path).substr(kStreamPrefix.size());
  const std::string_view name = rest.substr(0, rest.find('/'));
  StreamKind kind = StreamKind::kMessages;
  if (name == stream_name(StreamKind::kAppends))
    kind = StreamKind::kAppends;
  else if (name != stream_name(StreamKind::kMessages))
    return reject(404, "invalid path");
  const std::optional<MemberId> from =
      parse_id(rest.substr(std::min(name.size() + 1, rest.size())));
  if (!from) return reject(404, "invalid from");
  if (context_.filter.removed(*from)) return reject(410, "removed member");
  const std::shared_ptr<Peer> peer = peers_.find(*from);
  if (peer == nullptr || peer->provisional()) {
    register_sender(head);
    return reject(404, "error sender not found");
  }
  if (base::header(head.headers, "x-raft-to") != base::hex_id(context_.identity.self.value()))
    return reject(412, "to field mismatch");
  return peer->attach(kind, responder, base::header(head.headers, kTermBoundHeader) == "true");
}

}  // namespace keelson::peer
