#include "shim/gateway/websocket.h"

#include <wslay/wslay.h>

#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/base/check.h"
#include "api/base/text.h"
#include "shim/gateway/http_mapping.h"
#include "shim/transport/http/http_exchange.h"

namespace keelson::gateway {
namespace {

// wslay's event API validates input and handles control frames. Responses use its frame API, since
// they are sent before their length is known.
class WebSocketFraming final : public Framing {
 public:
  explicit WebSocketFraming(base::HttpAnswer& http) : http_(http) {
    wslay_event_callbacks events{};
    events.recv_callback = &read_input;
    events.send_callback = [](wslay_event_context_ptr, const uint8_t* data, size_t size, int flags,
                              void* self) { return write_output(data, size, flags, self); };
    events.on_frame_recv_start_callback = &on_frame_start;
    events.on_frame_recv_chunk_callback = &on_frame_data;
    const wslay_frame_callbacks frames{&write_output, nullptr, nullptr};
    const bool allocated = wslay_event_context_server_init(&events_, &events, this) == 0 &&
                           wslay_frame_context_init(&frames_, &frames, this) == 0;
    KEELSON_CHECK(allocated, "out of memory");
    wslay_event_config_set_no_buffering(events_, 1);
  }
  ~WebSocketFraming() override {
    wslay_frame_context_free(frames_);
    wslay_event_context_free(events_);
  }
  WebSocketFraming(const WebSocketFraming&) = delete;
  WebSocketFraming& operator=(const WebSocketFraming&) = delete;

  void receive(std::string_view bytes, std::string& json) override {
    input_ = bytes;
    json_ = &json;
    // One call may return with input left, in the middle of a frame header.
    bool ok = true;
    while (ok && !input_.empty() && wslay_event_want_read(events_) != 0) {
      ok = wslay_event_recv(events_) == 0;
    }
    if (!ok) wslay_event_queue_close(events_, WSLAY_CODE_PROTOCOL_ERROR, nullptr, 0);
    flush();
  }

  void send(std::string json, bool last) override {
    wslay_frame_iocb frame{};
    frame.fin = last;
    frame.opcode = std::exchange(in_message_, !last) ? WSLAY_CONTINUATION_FRAME : WSLAY_TEXT_FRAME;
    frame.payload_length = frame.data_length = json.size();
    frame.data = reinterpret_cast<const uint8_t*>(json.data());
    const ssize_t sent = wslay_frame_send(frames_, &frame);
    KEELSON_CHECK(sent == static_cast<ssize_t>(json.size()), "write_output takes everything");
    flush();
  }

  void send_error(base::HttpResponse error) override { send(std::move(error.body), true); }

  void finish() override {
    wslay_event_queue_close(events_, WSLAY_CODE_NORMAL_CLOSURE, nullptr, 0);
    flush();
  }

 private:
  static WebSocketFraming& from(void* self) { return *static_cast<WebSocketFraming*>(self); }

  static ssize_t read_input(wslay_event_context_ptr context, uint8_t* data, size_t size, int,
                            void* self) {
    std::string_view& input = from(self).input_;
    if (input.empty()) {
      wslay_event_set_error(context, WSLAY_ERR_WOULDBLOCK);
      return -1;
    }
    const size_t copied = input.copy(reinterpret_cast<char*>(data), size);
    input.remove_prefix(copied);
    return static_cast<ssize_t>(copied);
  }

  static ssize_t write_output(const uint8_t* data, size_t size, int, void* self) {
    from(self).output_.append(reinterpret_cast<const char*>(data), size);
    return static_cast<ssize_t>(size);
  }

  static void on_frame_start(wslay_event_context_ptr,
                             const wslay_event_on_frame_recv_start_arg* frame, void* self) {
    from(self).in_control_frame_ = wslay_is_ctrl_frame(frame->opcode) != 0;
  }

  static void on_frame_data(wslay_event_context_ptr,
                            const wslay_event_on_frame_recv_chunk_arg* chunk, void* self) {
    if (from(self).in_control_frame_) return;
    from(self).json_->append(reinterpret_cast<const char*>(chunk->data), chunk->data_length);
  }

  void flush() {
    if (wslay_event_send(events_) != 0) return http_.cancel();
    if (!output_.empty()) http_.send(base::Payload(std::exchange(output_, {})));
    if (wslay_event_get_close_sent(events_) != 0) http_.finish();
  }

  base::HttpAnswer& http_;
  wslay_event_context_ptr events_ = nullptr;
  wslay_frame_context_ptr frames_ = nullptr;
  std::string_view input_;       // during receive()
  std::string* json_ = nullptr;  // during receive()
  std::string output_;
  bool in_control_frame_ = false;  // of the input
  bool in_message_ = false;        // of the output
};

bool header_lists(const base::HttpRequest& request, std::string_view name, std::string_view token) {
  for (const auto& [key, value] : request.headers) {
    if (key != name) continue;
    for (const std::string_view listed : base::split(value, ',')) {
      if (base::equal_ignoring_case(base::trim(listed), token)) return true;
    }
  }
  return false;
}

bool has_body(const base::HttpRequest& request) {
  const std::string_view length = base::header(request.headers, "content-length");
  return (!length.empty() && length != "0") ||
         header_lists(request, "transfer-encoding", "chunked");
}

base::HttpResponse handshake_error(int status) {
  base::HttpResponse response =
      base::text_response(status, std::string(transport::reason_phrase(status)) + "\n");
  response.headers.emplace_back("sec-websocket-version", "13");
  return response;
}

}  // namespace

bool is_websocket_upgrade(const base::HttpRequest& request) {
  return header_lists(request, "upgrade", "websocket") &&
         header_lists(request, "connection", "upgrade");
}

base::HttpResponse websocket_handshake(const base::HttpRequest& request, base::Digests& digests) {
  if (request.method != "GET") return handshake_error(405);
  const std::string key(base::header(request.headers, "sec-websocket-key"));
  std::string nonce;
  if (!header_lists(request, "sec-websocket-version", "13") || has_body(request) ||
      !absl::Base64Unescape(key, &nonce) || nonce.size() != 16) {
    return handshake_error(400);
  }
  const auto hash = digests.sha1(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");  // RFC 6455 1.3
  base::HttpResponse response{101, {{"upgrade", "websocket"}}, ""};
  response.headers.emplace_back("sec-websocket-accept",
                                absl::Base64Escape({hash.data(), hash.size()}));
  if (base::header(request.headers, "sec-websocket-protocol").starts_with("Bearer")) {
    response.headers.emplace_back("sec-websocket-protocol", "Bearer");
  }
  return response;
}

std::string websocket_token(const base::HttpRequest& request) {
  const std::string cookies(base::header(request.headers, "cookie"));
  for (absl::string_view cookie : absl::StrSplit(cookies, ';')) {
    cookie = absl::StripAsciiWhitespace(cookie);
    if (!absl::ConsumePrefix(&cookie, "token=")) continue;
    return std::string(absl::StripSuffix(absl::StripPrefix(cookie, "\""), "\""));
  }
  constexpr std::string_view kBearer = "Bearer,";
  const std::string_view protocols = base::header(request.headers, "sec-websocket-protocol");
  const size_t at = protocols.find(kBearer);
  if (at == std::string_view::npos) return "";
  return std::string(base::trim(protocols.substr(at + kBearer.size())));
}

std::unique_ptr<Framing> make_websocket_framing(base::HttpAnswer& http) {
  return std::make_unique<WebSocketFraming>(http);
}

}  // namespace keelson::gateway
