// A plain HTTP request over HTTP/2.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "shim/transport/http/http_exchange.h"
#include "shim/transport/http2/h2_stream.h"

namespace keelson::transport {

// `ends`: nothing comes behind the head.
void write_http_head(const HttpResponse& head, bool ends, int32_t id, H2Writer& out);

class H2Http final : public H2Stream {
 public:
  H2Http(HttpRequest request, std::shared_ptr<Inbox> inbox, size_t max_body);

  void on_data(std::string_view bytes, bool last) override;
  void on_remote_end() override;
  void on_closed() override;
  Left produce(H2Writer& out) override;
  void go_on() override;

 private:
  void answer(HttpResponse response);

  HttpRequest request_;
  const std::shared_ptr<HttpExchange> exchange_;
  const size_t max_body_;
  const bool is_head_;
  bool answered_ = false;
  HttpResponse response_;  // without its body
  base::Payload body_;
  size_t at_ = 0;
  size_t held_ = 0;
};

}  // namespace keelson::transport
