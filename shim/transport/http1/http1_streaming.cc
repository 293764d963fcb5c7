// Requests over HTTP/1.1 whose bodies, or those of their answers, go in pieces.
#include <utility>

#include "shim/transport/http1/http1_session.h"
#include "shim/transport/http1/http1_writer.h"

namespace keelson::transport {

bool Http1Session::begin_stream(bool whole) {
  const base::HttpStreamRoutes& routes = connection_.loop().shared().http_streams;
  if (!routes) return false;
  HttpRequest& request = parser_.request;
  request.peer = connection_.peer();
  const base::HttpStreamHandler handler = routes(request);
  if (!handler) return false;
  connection_.loop().timers().cancel(timer_);
  busy_ = true;
  if (!parser_.keep_alive) last_ = true;
  continue_due_ = parser_.expects_continue && !whole && in_.empty();
  request_in_ = head_out_ = false;
  parser_.allow_any_size();
  stream_ = std::make_shared<HttpStream>(connection_.loop());
  if (request.method == "HEAD") stream_->leave_out_body();
  stream_->set_carrier(*this);
  stream_->set_receiver(handler(std::exchange(request, {}), stream_));
  stream_->await();
  feed_stream();
  return true;
}

void Http1Session::feed_stream() {
  if (stream_->paused()) return;
  if (upgraded_ && !in_.empty()) stream_->on_data(std::exchange(in_, {}));
  if (request_in_) return;
  std::string_view rest = in_;
  const Http1Step step = parser_.next(rest);
  in_.erase(0, in_.size() - rest.size());
  const std::string piece = std::exchange(parser_.request.body, {});
  if (!piece.empty()) stream_->on_data(piece);
  if (step == Http1Step::kError) return fail_stream(parser_.error_status(), parser_.error_text());
  request_in_ = step == Http1Step::kWhole;
  if (request_in_) stream_->on_whole();
}

void Http1Session::on_read_on() {
  feed_stream();
  connection_.mark_dirty();  // which looks whether to read the socket again
}

// Abruptly, so that half a body is not taken for a whole one, nor waits for a peer that takes
// nothing.
void Http1Session::on_give_up(std::string_view error) {
  std::exchange(stream_, nullptr)->end(error);
  connection_.close();
}

void Http1Session::fail_stream(int status, const std::string& text) {
  const bool begun = head_out_;
  end_stream(text);
  last_ = true;
  if (!begun) refuse(status, text + "\n");
}

void Http1Session::end_stream(std::string_view error) {
  std::exchange(stream_, nullptr)->end(error);
  busy_ = false;
  // What is left of the request would have to be read to find the next one.
  if (!request_in_) last_ = true;
  parser_.reset();
  connection_.mark_dirty();
}

void Http1Session::write_stream_head(Gather& out) {
  HttpResponse& response = *stream_->head();
  upgraded_ = response.status == 101;
  const bool whole = stream_->finished() && !upgraded_ && !stream_->chunk_per_piece();
  chunked_ = stream_->has_body() && !whole && !upgraded_ && parser_.http11();
  // The end of the connection is that of the body, or the client is to send no more of its own.
  if (!whole && stream_->has_body() && !chunked_) last_ = true;
  if (stream_->finished() && !request_in_) last_ = true;
  begin_head(response);
  if (chunked_)
    http1::append_field("transfer-encoding", "chunked", head_);
  else if (whole && stream_->has_body())
    http1::append_field("content-length", std::to_string(stream_->body().size()), head_);
  end_head();
  out.append(head_.data(), head_.size());
  head_.clear();
}

void Http1Session::write_stream(Gather& out) {
  if (!stream_->head()) return;
  if (!std::exchange(head_out_, true)) write_stream_head(out);
  if (http1::write_body(*stream_, chunked_, out)) end_stream("");
}

}  // namespace keelson::transport
