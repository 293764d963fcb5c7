// Any bytes are safe as a gateway request body, plain or in WebSocket frames, and an accepted
// request survives printing and parsing unchanged. The first byte selects the route, and its
// highest bit WebSocket; the second says how many bytes arrive at a time.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/check.h"
#include "shim/gateway/json_parser.h"
#include "shim/gateway/json_printer.h"
#include "shim/gateway/json_splitter.h"
#include "shim/gateway/routes.h"
#include "shim/gateway/websocket.h"

namespace keelson::gateway {
namespace {

class DiscardedResponse final : public base::HttpAnswer {
 public:
  void send(base::Payload) override {}
  void finish() override {}
  void cancel() override {}
  void read_on() override {}
  size_t queued_bytes() const override { return 0; }
  void respond(base::HttpResponse) override {}
  void set_patience(base::HttpPatience) override {}
  void use_chunk_per_piece() override {}
  bool poll_writable() override { return true; }
};

// The request in canonical JSON, or the quoted error.
std::string round_trip(const google::protobuf::Descriptor& type, std::string_view json) {
  const auto message = parse_json(type, json);
  if (!message.ok()) return quote_json(message.status().ToString());
  std::string printed;
  const absl::Status status = JsonPrinter(type, base::Payload(*message)).print(SIZE_MAX, printed);
  KEELSON_CHECK(status.ok(), "the parser writes well-formed messages");
  KEELSON_CHECK(parse_json(type, printed) == message, "printing and parsing change nothing");
  return printed;
}

void serve(uint8_t selector, size_t piece_bytes, std::string_view body) {
  static const std::vector<Route> routes = all_routes();
  const auto& type = *routes[(selector & 0x7f) % routes.size()].rpc->input_type();
  DiscardedResponse http;
  const auto framing =
      selector < 0x80 ? make_http_framing(http, {}, true) : make_websocket_framing(http);
  JsonSplitter splitter(16 << 10);
  int requests_left = 8;  // each stray byte counts as one, and thousands of errors take seconds
  for (size_t at = 0; at < body.size(); at += piece_bytes) {
    std::string text;
    framing->receive(body.substr(at, piece_bytes), text);
    for (std::string_view rest = text; !rest.empty();) {
      const auto json = splitter.next(rest);
      if (!json.ok()) return;
      if (json->empty()) continue;
      framing->send(round_trip(type, *json), true);
      if (--requests_left == 0) return framing->finish();
    }
  }
  framing->finish();
}

}  // namespace
}  // namespace keelson::gateway

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  keelson::gateway::serve(data[0], 1 + data[1],
                          {reinterpret_cast<const char*>(data) + 2, size - 2});
  return 0;
}
