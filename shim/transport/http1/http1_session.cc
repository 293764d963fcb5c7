#include "shim/transport/http1/http1_session.h"

#include <algorithm>
#include <utility>

#include "shim/transport/http1/http1_writer.h"
#include "shim/transport/http2/h2_limits.h"

namespace keelson::transport {
namespace {

// Input held until the answer before it is out: pipelined requests.
constexpr size_t kMostPipelined = 64 * 1024;
constexpr base::Duration kBodyTimeout = std::chrono::seconds(60);

}  // namespace

std::unique_ptr<Protocol> make_http1_session(Connection& connection,
                                             const Listener::Serves& serves) {
  return std::make_unique<Http1Session>(connection, serves);
}

Http1Session::Http1Session(Connection& connection, const Listener::Serves& serves)
    : connection_(connection),
      serves_http_(serves.http),
      parser_(max_body_bytes(connection.loop().shared().options)),
      timer_(&Http1Session::on_timeout, this) {}

Http1Session::~Http1Session() {
  connection_.loop().timers().cancel(timer_);
}

void Http1Session::on_timeout(void* self) {
  static_cast<Http1Session*>(self)->connection_.close();
}

// Between requests the peer may be idle; one that it has begun must come on. The first head is
// under the connection's handshake limit.
void Http1Session::arm_timer() {
  const ServerOptions& options = connection_.loop().shared().options;
  base::Duration limit = kBodyTimeout;
  if (parser_.at_start())
    limit = in_.empty() ? options.idle_http_timeout : options.handshake_timeout;
  connection_.loop().timers().set(timer_, connection_.loop().now() + limit);
}

bool Http1Session::on_bytes(std::string_view bytes) {
  if (!serves_http_) return false;
  if (last_ && stream_ == nullptr) return true;
  in_.append(bytes);
  if (stream_ != nullptr)
    feed_stream();
  else
    advance();
  return true;
}

bool Http1Session::on_eof() {
  // Whoever streams keeps both directions open: Go's server takes such a client for gone, too.
  if (stream_ != nullptr) return false;
  // A client may half-close after its requests and still wait for the answers.
  const bool answering = busy_ || !head_.empty();
  ended_ = true;
  if (in_.empty() || !answering) last_ = true;
  return answering;
}

bool Http1Session::wants_read() const {
  // With an answer unsent nothing is parsed, as while a request is with the handler.
  return (!busy_ && head_.empty()) || in_.size() < kMostPipelined;
}

void Http1Session::advance() {
  while (!busy_ && !last_ && head_.empty()) {
    const bool fresh = parser_.at_start();
    std::string_view rest = in_;
    const Http1Step step = parser_.next(rest);
    in_.erase(0, in_.size() - rest.size());
    if (step == Http1Step::kError) {
      // A front end that tells protocols apart by their first bytes hangs up on noise, as etcd's.
      if (!parser_.not_http()) return refuse(parser_.error_status(), parser_.error_text() + "\n");
      last_ = true;
      in_.clear();
      return connection_.mark_dirty();
    }
    if (!hold(parser_.request.body.size())) return refuse(413, "body too large\n");
    if (step == Http1Step::kNeedMore) {
      if (ended_) {
        last_ = true;
        return connection_.mark_dirty();
      }
      // A slow head must not win time with every byte.
      if (!fresh || !timer_.armed() || in_.empty()) arm_timer();
      return;
    }
    connection_.established();
    if (fresh && begin_stream(step == Http1Step::kWhole)) return;
    if (step == Http1Step::kWhole) {
      on_request();
    } else if (parser_.expects_continue && in_.empty()) {
      continue_due_ = true;
    }
  }
}

void Http1Session::refuse(int status, std::string text) {
  last_ = true;
  in_.clear();
  answer(base::text_response(status, std::move(text)));
}

// Accounts for the body, with all connections' unfinished messages. False: it is too much.
bool Http1Session::hold(size_t bytes) {
  Shared& shared = connection_.loop().shared();
  if (bytes == held_) return true;
  const size_t more = bytes - held_;  // wraps around where it is less
  held_ = bytes;
  return may_hold(held_, shared.held_bytes.fetch_add(more) + more, shared.options.max_held_bytes);
}

void Http1Session::on_request() {
  connection_.loop().timers().cancel(timer_);
  busy_ = true;
  is_head_request_ = parser_.request.method == "HEAD";
  if (!parser_.keep_alive) last_ = true;
  parser_.request.peer = connection_.peer();
  exchange_ = std::make_shared<HttpExchange>(connection_.loop().inbox());
  exchange_->run(connection_.loop().shared().http, std::move(parser_.request),
                 [this](HttpResponse response) { answer(std::move(response)); });
}

void Http1Session::answer(HttpResponse response) {
  hold(0);
  busy_ = false;
  continue_due_ = false;
  const bool bodyless = has_no_body(response.status);
  begin_head(response);
  if (!bodyless) http1::append_field("content-length", std::to_string(response.body.size()), head_);
  end_head();
  body_ = bodyless || is_head_request_ ? std::string() : std::move(response.body);
  body_at_ = 0;
  is_head_request_ = false;
  parser_.reset();
  connection_.mark_dirty();
}

void Http1Session::begin_head(HttpResponse& response) {
  const std::string_view reason = reason_phrase(response.status);
  head_ = "HTTP/1.1 " + std::to_string(response.status) + " ";
  head_ += reason.empty() ? "status code " + std::to_string(response.status) : reason;
  head_ += "\r\n";
  clean_headers(response.headers);
  for (const auto& [name, value] : response.headers) http1::append_field(name, value, head_);
  http1::append_field("date", http_date(connection_.loop().shared().clock.wall()), head_);
}

void Http1Session::end_head() {
  if (upgraded_)
    http1::append_field("connection", "Upgrade", head_);
  else if (last_)
    http1::append_field("connection", "close", head_);
  else if (parser_.asks_to_keep_alive())
    http1::append_field("connection", "keep-alive", head_);
  head_ += "\r\n";
}

bool Http1Session::produce(Gather& out) {
  if (std::exchange(continue_due_, false)) {
    constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
    out.append(kContinue.data(), kContinue.size());
  }
  if (stream_ != nullptr) write_stream(out);
  if (head_.empty()) return true;
  if (body_at_ == 0) out.append(head_.data(), head_.size());
  const size_t n = std::min(body_.size() - body_at_, Gather::kBatchBytes);
  if (n > 0) out.append_stable(std::string_view(body_).substr(body_at_, n));
  body_at_ += n;
  if (body_at_ < body_.size()) return true;
  out.keep(base::Payload(std::move(body_)));
  head_.clear();
  body_.clear();
  return true;
}

void Http1Session::after_flush() {
  if (upgraded_ && stream_ != nullptr) return feed_stream();  // bytes that preceded the upgrade
  if (busy_ || !head_.empty() || last_) return;
  advance();
}

void Http1Session::drain() {
  last_ = true;
  if (stream_ != nullptr) stream_->on_drain();
  if (!busy_) connection_.mark_dirty();
}

void Http1Session::end_calls(const Status& status) {
  if (!busy_ || (stream_ != nullptr && stream_->on_stop())) return;
  if (stream_ != nullptr) return fail_stream(503, status.message);
  last_ = true;
  exchange_->let_go();
  answer(base::text_response(503, status.message + "\n"));
}

void Http1Session::on_lost() {
  hold(0);
  connection_.loop().timers().cancel(timer_);
  if (exchange_ != nullptr) exchange_->let_go();
  if (stream_ != nullptr) std::exchange(stream_, nullptr)->end("client disconnected");
}

}  // namespace keelson::transport
