// Any bytes are safe as a gateway request body, plain or in WebSocket frames, and an accepted
// request survives printing and parsing unchanged. The first byte selects the route, and its
// highest bit WebSocket; the second says how many bytes arrive at a time. If the second is 255,
// the rest is the request's method and headers instead, one per line.
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_split.h"
#include "api/base/check.h"
#include "shim/gateway/http_mapping.h"
#include "shim/gateway/json_parser.h"
#include "shim/gateway/json_printer.h"
#include "shim/gateway/json_splitter.h"
#include "shim/gateway/routes.h"
#include "shim/gateway/websocket.h"
#include "shim/os/system.h"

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

void serve_head(uint8_t selector, const std::string& text) {
  base::HttpRequest request;
  request.method = text.substr(0, text.find('\n'));
  for (const absl::string_view line : absl::StrSplit(text, '\n'))
    request.headers.push_back(absl::StrSplit(line, absl::MaxSplits(':', 1)));
  if (is_websocket_upgrade(request)) {
    os::OpenSslDigests digests;
    (void)websocket_handshake(request, digests);
    KEELSON_CHECK(text.find(websocket_token(request)) != text.npos, "the token is the client's");
  }
  const base::MonotonicTime now{std::chrono::hours(1)};
  const auto head = make_call_head(request, now);
  if (head.ok() && head->deadline) KEELSON_CHECK(*head->deadline > now, "it does not wrap around");
  // Errors quote the request.
  const base::HttpResponse error = error_response(
      head.ok() ? transport::Status{1 + selector % 16, text} : to_call_status(head.status()));
  KEELSON_CHECK(nlohmann::json::accept(error.body), "an error is valid JSON");
  for (const auto& [name, value] : error.headers)
    KEELSON_CHECK(value.find_first_of("\r\n") == value.npos, "a value starts no other header");
}

}  // namespace
}  // namespace keelson::gateway

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string_view rest(reinterpret_cast<const char*>(data) + 2, size - 2);
  if (data[1] == 255) {
    keelson::gateway::serve_head(data[0], std::string(rest));
  } else {
    keelson::gateway::serve(data[0], 1 + data[1], rest);
  }
  return 0;
}
