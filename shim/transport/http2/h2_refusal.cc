#include "shim/transport/http2/h2_refusal.h"

#include <string>

#include "shim/transport/grpc/grpc_wire.h"
#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {

void H2Refusal::on_data(std::string_view bytes, bool) {
  session->requests().consume(*this, bytes.size());
}

H2Stream::Left H2Refusal::produce(H2Writer& out) {
  const std::string http = std::to_string(http_status_), code = std::to_string(status_.code);
  const std::string message = encode_grpc_message(status_.message);
  const HeaderField fields[] = {{":status", http},
                                {"content-type", "application/grpc"},
                                {"grpc-status", code},
                                {"grpc-message", message}};
  out.headers(id, fields, true);
  return Left::kEnded;
}

}  // namespace keelson::transport
