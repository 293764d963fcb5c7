#include "shim/transport/http2/h2_http_stream.h"

#include <utility>

#include "shim/transport/http2/h2_http.h"
#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {

void H2HttpStream::begin() {
  if (!session->answers().crowded() || session->answers().admit(*this, false)) go_on();
}

void H2HttpStream::go_on() {
  stream_ = std::make_shared<HttpStream>(session->loop());
  if (request_.method == "HEAD") stream_->leave_out_body();
  stream_->set_carrier(*this);
  stream_->set_receiver(handler_(std::move(request_), stream_));
  stream_->await();
  on_read_on();
}

void H2HttpStream::on_data(std::string_view bytes, bool) {
  if (stream_ != nullptr && !stream_->paused()) {
    stream_->on_data(bytes);
    return session->requests().consume(*this, bytes.size());
  }
  // Not consumed, so that the client's window closes.
  waiting_.append(bytes);
  if (!session->requests().hold(static_cast<ssize_t>(bytes.size())) && stream_ != nullptr)
    stream_->cancel();
}

void H2HttpStream::on_read_on() {
  if (!waiting_.empty()) {
    const std::string bytes = std::exchange(waiting_, {});
    session->requests().hold(-static_cast<ssize_t>(bytes.size()));
    session->requests().consume(*this, bytes.size());
    stream_->on_data(bytes);
  }
  if (std::exchange(whole_, false)) stream_->on_whole();
}

void H2HttpStream::on_remote_end() {
  whole_ = true;
  if (stream_ != nullptr && waiting_.empty()) on_read_on();
}

void H2HttpStream::on_closed() {
  if (!waiting_.empty()) session->requests().hold(-static_cast<ssize_t>(waiting_.size()));
  session->answers().count(-static_cast<ssize_t>(std::exchange(counted_, 0)));
  if (stream_ != nullptr) stream_->end(answered_ ? "" : "client disconnected");
}

void H2HttpStream::on_drain() {
  if (stream_ != nullptr) stream_->on_drain();
}

void H2HttpStream::end_call(const Status&) {
  if (stream_ != nullptr && !stream_->on_stop()) stream_->cancel();
}

void H2HttpStream::on_output() {
  count_queued();
  session->queue(*this);
}

void H2HttpStream::on_give_up(std::string_view error) {
  stream_->end(error);
  session->reset(*this, h2::kCancelled);
}

void H2HttpStream::count_queued() {
  const size_t now = stream_->body().size();
  session->answers().count(static_cast<ssize_t>(now) - static_cast<ssize_t>(counted_));
  counted_ = now;
}

// True if that was all.
bool H2HttpStream::write_head(H2Writer& out) {
  HttpResponse& head = *stream_->head();
  const bool ends = stream_->finished() && stream_->body().size() == 0;
  clean_headers(head.headers);
  head.headers.emplace_back("date", http_date(session->shared().clock.wall()));
  write_http_head(head, ends, id, out);
  return ends;
}

H2Stream::Left H2HttpStream::produce(H2Writer& out) {
  if (stream_ == nullptr || !stream_->head()) return Left::kNothing;
  const BodyQueue& body = stream_->body();
  answered_ = !std::exchange(responded_, true) && write_head(out);
  while (body.size() > 0) {
    if (out.gather()->full()) return Left::kMore;
    const bool finished = stream_->finished();
    const size_t n = out.data(*this, body.size(), finished);
    if (n == 0) return Left::kNoRoom;
    stream_->write(n, *out.gather());
    count_queued();
    answered_ = finished && body.size() == 0;
  }
  if (!answered_ && stream_->finished()) {
    out.end_stream(id);
    answered_ = true;
  }
  return answered_ ? Left::kEnded : Left::kNothing;
}

}  // namespace keelson::transport
