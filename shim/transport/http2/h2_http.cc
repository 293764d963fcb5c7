#include "shim/transport/http2/h2_http.h"

#include <utility>
#include <vector>

#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {

void write_http_head(const HttpResponse& head, bool ends, int32_t id, H2Writer& out) {
  const std::string status = std::to_string(head.status);
  std::vector<HeaderField> fields = {{":status", status}};
  for (const auto& [name, value] : head.headers) fields.push_back({name, value});
  out.headers(id, fields, ends);
}

H2Http::H2Http(HttpRequest request, std::shared_ptr<Inbox> inbox, size_t max_body)
    : request_(std::move(request)),
      exchange_(std::make_shared<HttpExchange>(std::move(inbox))),
      max_body_(max_body),
      is_head_(request_.method == "HEAD") {}

void H2Http::on_data(std::string_view bytes, bool last) {
  if (answered_) return session->requests().consume(*this, bytes.size());
  request_.body.append(bytes);
  const size_t size = request_.body.size();
  // Up to what is too much; want() looks whether less is announced.
  if (!last && size <= max_body_) session->requests().want(*this, max_body_ + 1 - size);
  const bool fits = session->requests().hold(static_cast<ssize_t>(bytes.size()));
  held_ += bytes.size();
  if (!fits || size > max_body_) answer(base::text_response(413, "body too large\n"));
}

void H2Http::on_remote_end() {
  if (answered_ || (session->answers().crowded() && !session->answers().admit(*this, false)))
    return;
  go_on();
}

void H2Http::go_on() {
  if (answered_) return;
  // The stream may be closed and gone when the answer comes; then it has let go of the exchange.
  exchange_->run(session->shared().http, std::move(request_),
                 [this](HttpResponse response) { answer(std::move(response)); });
}

void H2Http::on_closed() {
  exchange_->let_go();
  if (held_ > 0) session->requests().hold(-static_cast<ssize_t>(held_));
  session->answers().count(-static_cast<ssize_t>(body_.head.size() - at_));
  if (Gather* gather = session->gather()) gather->keep(std::move(body_));
}

void H2Http::answer(HttpResponse response) {
  if (std::exchange(answered_, true)) return;
  request_.body = {};  // the answer may have to wait for the peer to read
  if (held_ > 0) session->requests().hold(-static_cast<ssize_t>(std::exchange(held_, 0)));
  const std::string length = std::to_string(response.body.size());
  if (!is_head_) body_ = base::Payload(std::move(response.body));
  session->answers().count(static_cast<ssize_t>(body_.head.size()));
  response_ = std::move(response);
  clean_headers(response_.headers);
  response_.headers.emplace_back("content-length", length);
  response_.headers.emplace_back("date", http_date(session->shared().clock.wall()));
  session->queue(*this);
}

H2Stream::Left H2Http::produce(H2Writer& out) {
  if (!answered_) return Left::kNothing;
  if (!std::exchange(responded_, true)) write_http_head(response_, body_.head.empty(), id, out);
  const std::string_view body = body_.head;
  while (at_ < body.size()) {
    if (out.gather()->full()) return Left::kMore;
    const size_t n = out.data(*this, body.size() - at_, true);
    if (n == 0) return Left::kNoRoom;
    out.gather()->append_stable(body.substr(at_, n));
    at_ += n;
    session->answers().count(-static_cast<ssize_t>(n));
  }
  return Left::kEnded;
}

}  // namespace keelson::transport
