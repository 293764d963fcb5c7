#include "raft/peer/requests.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "raft/peer/answers.h"
#include "raft/peer/frames.h"

namespace keelson::peer {
namespace {

constexpr std::string_view kStreams = "/raft/stream/";
// Messages up to this size are accepted even while large ones use up the shared limit.
constexpr size_t kSmallMessageBytes = size_t{64} << 10;

// Of a request that is answered already.
class Nothing final : public base::HttpReceiver {
 public:
  bool on_data(std::string_view) override { return true; }
  void on_whole() override {}
  void on_end(std::string_view) override {}
};

// One message as a request.
class Posted final : public base::HttpReceiver {
 public:
  Posted(const Shared& shared, std::shared_ptr<base::HttpAnswer> answer,
         std::shared_ptr<std::atomic<size_t>> total_bytes)
      : shared_(shared), answer_(std::move(answer)), total_bytes_(std::move(total_bytes)) {
    answer_->set_patience({kSilence, kSilence});
  }
  bool on_data(std::string_view piece) override {
    if (refused_) return true;
    body_.append(piece);
    const size_t total = *total_bytes_ += piece.size();
    if (total <= kLongestRecord || body_.size() <= kSmallMessageBytes) return true;
    refused_ = true;
    take_body();
    reply(400, "error reading raft message");
    return true;
  }
  void on_whole() override {
    if (refused_) return;
    core::Message message;
    if (!decode_message(take_body(), message))
      return reply(400, "error unmarshalling raft message");
    // etcd 3.7 means to say 403 here, which lets a sender stop for good, and does not.
    if (!shared_.gate.take(std::move(message))) return reply(500, "error processing raft message");
    reply(204);
  }
  void on_end(std::string_view) override { take_body(); }

 private:
  std::string take_body() {
    *total_bytes_ -= body_.size();
    return std::exchange(body_, {});
  }
  void reply(int status, std::string_view text = "") {
    answer(*answer_, shared_.identity.cluster, status, text);
  }

  const Shared& shared_;
  const std::shared_ptr<base::HttpAnswer> answer_;
  const std::shared_ptr<std::atomic<size_t>> total_bytes_;
  std::string body_;
  bool refused_ = false;
};

}  // namespace

base::HttpStreamHandler Requests::route(const base::HttpRequest& head) {
  Receiver (Requests::*take)(const base::HttpRequest&, const Answer&) = nullptr;
  if (head.path == "/raft") take = &Requests::take_message;
  if (head.path == "/raft/snapshot") take = &Requests::take_snapshot;
  if (head.path.starts_with(kStreams)) take = &Requests::open_stream;
  if (take == nullptr) return nullptr;
  return [this, take](const base::HttpRequest& request, const Answer& answer) -> Receiver {
    Receiver receiver = (this->*take)(request, answer);
    return receiver != nullptr ? std::move(receiver) : std::make_unique<Nothing>();
  };
}

bool Requests::refuses(const base::HttpRequest& head, std::string_view method,
                       base::HttpAnswer& to) {
  if (head.method != method) {
    base::HttpResponse response = text_answer(405, "Method Not Allowed");
    response.headers.emplace_back("allow", method);
    to.respond(std::move(response));
    to.finish();
    return true;
  }
  const std::string wrong = refusal(head.headers, shared_.identity.cluster);
  if (wrong.empty()) return false;
  KEELSON_LOG(shared_.logger, kWarn, "request from a peer refused", {"error", wrong},
              {"remote-peer-id", header(head.headers, "x-server-from")},
              {"remote-peer-server-version", header(head.headers, "x-server-version")},
              {"remote-peer-cluster-id", header(head.headers, "x-etcd-cluster-id")});
  answer(to, shared_.identity.cluster, 412, wrong);
  return true;
}

// The sender may be a member that this one has not heard of yet.
void Requests::meet(const base::HttpRequest& head) {
  const std::optional<MemberId> from = parse_id(header(head.headers, "x-server-from"));
  const std::string_view urls = header(head.headers, "x-peerurls");
  if (!from || urls.empty() || *from == shared_.identity.self || shared_.gate.removed(*from))
    return;
  roster_.add_stranger(*from, split_urls(urls));
}

Requests::Receiver Requests::take_message(const base::HttpRequest& head, const Answer& to) {
  if (refuses(head, "POST", *to)) return nullptr;
  meet(head);
  return std::make_unique<Posted>(shared_, to, posted_bytes_);
}

Requests::Receiver Requests::take_snapshot(const base::HttpRequest& head, const Answer& to) {
  if (refuses(head, "POST", *to)) return nullptr;
  meet(head);
  return snapshots_.open(to);
}

Requests::Receiver Requests::open_stream(const base::HttpRequest& head, const Answer& to) {
  if (refuses(head, "GET", *to)) return nullptr;
  const auto refuse = [&](int status, std::string_view text) {
    answer(*to, shared_.identity.cluster, status, text);
    return nullptr;
  };
  const std::string_view rest = std::string_view(head.path).substr(kStreams.size());
  const std::string_view name = rest.substr(0, rest.find('/'));
  StreamKind kind = StreamKind::kMessages;
  if (name == name_of(StreamKind::kAppends))
    kind = StreamKind::kAppends;
  else if (name != name_of(StreamKind::kMessages))
    return refuse(404, "invalid path");
  const std::optional<MemberId> from =
      parse_id(rest.substr(std::min(name.size() + 1, rest.size())));
  if (!from) return refuse(404, "invalid from");
  if (shared_.gate.removed(*from)) return refuse(410, "removed member");
  const std::shared_ptr<Link> link = roster_.find(*from);
  if (link == nullptr || link->stranger()) {
    meet(head);
    return refuse(404, "error sender not found");
  }
  if (header(head.headers, "x-raft-to") != base::hex_id(shared_.identity.self.value()))
    return refuse(412, "to field mismatch");
  return link->attach(kind, to);
}

}  // namespace keelson::peer
