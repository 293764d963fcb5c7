#include "shim/transport/client/http1_client.h"

#include <utility>

#include "shim/transport/client/dial.h"
#include "shim/transport/http1/http1_writer.h"

namespace keelson::transport {
namespace {

// Received while the receiver pauses.
constexpr size_t kMostWaiting = 64 * 1024;

std::string head_of(const base::HttpAsk& ask, size_t body_bytes) {
  const HttpRequest& request = ask.request;
  std::string out = request.method + " " + (request.path.empty() ? "/" : request.path);
  if (!request.query.empty()) out += "?" + request.query;
  out += " HTTP/1.1\r\n";
  bool has_host = false;
  for (const auto& [name, value] : request.headers) has_host = has_host || name == "host";
  if (!has_host) http1::append_field("host", authority_of(ask.target), out);
  for (const auto& [name, value] : request.headers) http1::append_field(name, value, out);
  if (ask.streamed)
    http1::append_field("transfer-encoding", "chunked", out);
  else if (body_bytes > 0 || (request.method != "GET" && request.method != "HEAD"))
    http1::append_field("content-length", std::to_string(body_bytes), out);
  return out + "\r\n";
}

}  // namespace

Http1Client::Http1Client(Connection& connection, std::shared_ptr<Dial> dial)
    : connection_(connection),
      dial_(std::move(dial)),
      pool_(dial_->pool()),
      key_(dial_->key()),
      rest_(&Http1Client::on_rested, this) {}

Http1Client::~Http1Client() {
  connection_.loop().timers().cancel(rest_);
}

void Http1Client::on_ready() {
  std::exchange(dial_, nullptr)->on_connected(*this);
}

void Http1Client::carry(const base::HttpAsk& ask, size_t body_bytes,
                        std::shared_ptr<HttpStream> stream) {
  connection_.loop().timers().cancel(rest_);
  stream_ = std::move(stream);
  answer_.begin(ask.request);
  head_ = head_of(ask, body_bytes);
  chunked_ = ask.streamed;
  request_out_ = whole_ = false;
  connection_.mark_dirty();
  stream_->set_patience(ask.patience);  // which does not count while it connects
  stream_->set_carrier(*this);
}

bool Http1Client::produce(Gather& out) {
  if (stream_ == nullptr || request_out_) return true;
  out.append(head_.data(), head_.size());
  head_.clear();
  request_out_ = http1::write_body(*stream_, chunked_, out);
  if (request_out_) stream_->await();
  return true;
}

bool Http1Client::wants_read() const {
  return stream_ == nullptr || !stream_->paused() || in_.size() < kMostWaiting;
}

bool Http1Client::on_bytes(std::string_view bytes) {
  if (stream_ == nullptr) return retire(), false;  // nobody has asked for anything
  advance(bytes);
  return true;
}

// Raft's entries pass through here, so only what cannot be parsed yet is copied.
void Http1Client::advance(std::string_view bytes) {
  if (!in_.empty()) bytes = in_.append(bytes);
  Http1Step step = Http1Step::kData;
  while ((step == Http1Step::kHead || step == Http1Step::kData) && stream_ != nullptr &&
         !stream_->paused()) {
    step = answer_.next(bytes);
    if (step == Http1Step::kHead) stream_->on_head(std::exchange(answer_.response, {}));
    if (!answer_.data.empty()) stream_->on_data(answer_.data);
  }
  in_.assign(bytes);
  if (step == Http1Step::kError) return fail(answer_.error());
  if (step == Http1Step::kWhole) return on_body_end();
  if (step != Http1Step::kNeedMore || !ended_) return;
  answer_.ends_with_connection() ? on_body_end() : fail("unexpected EOF");
}

void Http1Client::on_body_end() {
  whole_ = true;
  stream_->on_whole();
  if (!stream_->paused()) finish();
}

bool Http1Client::on_eof() {
  ended_ = true;
  retire();
  advance();
  return stream_ != nullptr;  // what has come waits for its receiver
}

void Http1Client::on_read_on() {
  if (whole_) return finish();
  advance();
  connection_.mark_dirty();  // which looks whether to read the socket again
}

void Http1Client::finish() {
  std::exchange(stream_, nullptr)->end("");
  const bool usable = answer_.keep_alive() && request_out_ && in_.empty() && !last_;
  last_ = !usable || !pool_->keep(key_, *this);
  connection_.mark_dirty();
}

void Http1Client::fail(std::string_view error) {
  std::exchange(stream_, nullptr)->end(error);
  last_ = true;
  connection_.mark_dirty();
}

// Abruptly: what is left of the request must not look like all of it.
void Http1Client::on_give_up(std::string_view error) {
  std::exchange(stream_, nullptr)->end(error);
  connection_.close();
}

void Http1Client::rest(base::Duration most) {
  connection_.loop().timers().set(rest_, connection_.loop().now() + most);
}

void Http1Client::on_rested(void* self) {
  static_cast<Http1Client*>(self)->connection_.close();
}

void Http1Client::retire() {
  last_ = true;
  pool_->forget(key_, *this);
}

void Http1Client::drain() {
  retire();
  connection_.mark_dirty();
}

void Http1Client::end_calls(const Status& status) {
  if (dial_ != nullptr) return dial_->on_give_up(status.message);
  if (stream_ != nullptr) on_give_up(status.message);
}

void Http1Client::on_lost() {
  connection_.loop().timers().cancel(rest_);
  retire();
  if (dial_ != nullptr) std::exchange(dial_, nullptr)->on_failed(connection_.why());
  if (stream_ != nullptr) std::exchange(stream_, nullptr)->end(connection_.why());
}

}  // namespace keelson::transport
