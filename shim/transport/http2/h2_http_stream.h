// A plain HTTP exchange over HTTP/2 whose bodies go in pieces.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "shim/transport/http/http_stream.h"
#include "shim/transport/http2/h2_stream.h"

namespace keelson::transport {

class H2HttpStream final : public H2Stream, public HttpStream::Carrier {
 public:
  H2HttpStream(HttpRequest request, base::HttpStreamHandler handler)
      : request_(std::move(request)), handler_(std::move(handler)) {}
  // The stream is attached: the handler runs, now or when the client has read what it has to.
  void begin();

  void on_data(std::string_view bytes, bool last) override;
  void on_remote_end() override;
  void on_closed() override;
  Left produce(H2Writer& out) override;
  void go_on() override;
  void on_drain() override;
  void end_call(const Status&) override;

  void on_output() override;
  void on_read_on() override;
  void on_give_up(std::string_view error) override;

 private:
  void count_queued();
  bool write_head(H2Writer& out);

  HttpRequest request_;
  base::HttpStreamHandler handler_;
  std::shared_ptr<HttpStream> stream_;  // null until the handler runs
  std::string waiting_;                 // came while the receiver paused; a window's worth at most
  bool whole_ = false;  // the request, with what waits; the receiver does not know yet
  bool answered_ = false;
  size_t counted_ = 0;  // bytes of the answer that the session knows of
};

}  // namespace keelson::transport
