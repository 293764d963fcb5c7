#include "shim/transport/http/http_exchange.h"

#include <boost/beast/http/status.hpp>
#include <cctype>
#include <utility>

#include "absl/time/time.h"
#include "shim/transport/io/io_loop.h"

namespace keelson::transport {

void HttpExchange::run(const HttpHandler& handler, HttpRequest request, Answer answer) {
  answer_ = std::move(answer);
  if (!handler) return respond(base::text_response(404, "404 page not found\n"));
  handler(std::move(request), [self = shared_from_this()](HttpResponse response) {
    self->respond(std::move(response));
  });
}

void HttpExchange::respond(HttpResponse response) {
  {
    std::lock_guard lock(mutex_);
    if (std::exchange(responded_, true)) return;
    response_ = std::move(response);
  }
  IoLoop* loop = IoLoop::current();
  if (loop != nullptr && loop->inbox() == inbox_) return deliver();
  inbox_->push(shared_from_this());
}

void HttpExchange::deliver() {
  if (answer_ == nullptr) return;
  const Answer answer = std::move(answer_);
  answer_ = nullptr;
  answer(std::move(*response_));
}

size_t max_body_bytes(const ServerOptions& options) {
  return 2 * options.max_message_bytes + 64 * 1024;
}

void clean_headers(Metadata& headers) {
  std::erase_if(headers, [](auto& header) {
    for (char& c : header.first) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return header.first == "connection" || header.first == "transfer-encoding" ||
           header.first == "content-length";
  });
}

void split_target(std::string_view target, HttpRequest& request) {
  const size_t mark = target.find('?');
  request.path.assign(target.substr(0, mark));
  if (mark != std::string_view::npos) request.query.assign(target.substr(mark + 1));
}

std::string_view reason_phrase(int status) {
  namespace http = boost::beast::http;
  const http::status known = http::int_to_status(static_cast<unsigned>(status));
  if (known == http::status::unknown) return "";
  const auto text = http::obsolete_reason(known);
  return {text.data(), text.size()};
}

std::string http_date(base::WallTime time) {
  // The names are English, since the server never sets a locale.
  return absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT",
                          absl::FromUnixNanos(time.since_epoch.count()), absl::UTCTimeZone());
}

}  // namespace keelson::transport
