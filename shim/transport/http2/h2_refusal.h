// A request that is answered by the session itself, with a status and nothing else.
#pragma once

#include "shim/transport/http2/h2_stream.h"

namespace keelson::transport {

// Trailers-only, with an HTTP status that says the same to a client without gRPC. `waiting` counts
// those that are not written yet.
class H2Refusal final : public H2Stream {
 public:
  H2Refusal(int http_status, Status status, size_t& waiting)
      : http_status_(http_status), status_(std::move(status)), waiting_(waiting) {
    ++waiting_;
  }
  void on_data(std::string_view bytes, bool last) override;
  void on_remote_end() override {}
  void on_closed() override { --waiting_; }
  Left produce(H2Writer& out) override;

 private:
  const int http_status_;
  const Status status_;
  size_t& waiting_;
};

}  // namespace keelson::transport
