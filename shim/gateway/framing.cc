#include "shim/gateway/framing.h"

#include <utility>

namespace keelson::gateway {
namespace {

class HttpFraming final : public Framing {
 public:
  HttpFraming(base::HttpAnswer& http, base::Metadata headers, bool streaming)
      : http_(http), headers_(std::move(headers)), streaming_(streaming) {
    // Patroni requires a chunked response, and some clients parse each chunk as one message.
    if (streaming_) http_.use_chunk_per_piece();
  }

  void receive(std::string_view bytes, std::string& json) override { json.append(bytes); }

  void send(std::string json, bool last) override {
    if (!responded_) {
      respond(200, {{"content-type", "application/json"},
                    {"grpc-metadata-content-type", "application/grpc"}});
    }
    if (last && streaming_) json += '\n';
    http_.send(base::Payload(std::move(json)));
  }

  void send_error(base::HttpResponse error) override {
    if (!responded_) respond(error.status, std::move(error.headers));
    send(std::move(error.body), true);
  }

  void finish() override {
    if (!responded_) respond(200, {});
    http_.finish();
  }

 private:
  void respond(int status, base::Metadata headers) {
    responded_ = true;
    for (auto& header : headers) headers_.push_back(std::move(header));
    http_.respond({status, std::move(headers_), ""});
  }

  base::HttpAnswer& http_;
  base::Metadata headers_;
  const bool streaming_;
  bool responded_ = false;
};

}  // namespace

std::unique_ptr<Framing> make_http_framing(base::HttpAnswer& http, base::Metadata headers,
                                           bool streaming) {
  return std::make_unique<HttpFraming>(http, std::move(headers), streaming);
}

}  // namespace keelson::gateway
