#include "shim/transport/client/client_connection.h"

#include <malloc.h>
#include <nghttp2/nghttp2.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include "shim/transport/client/nv.h"
#include "shim/transport/grpc/deframe.h"
#include "shim/transport/grpc/grpc_wire.h"
#include "shim/transport/http/http_exchange.h"

namespace keelson::transport {

namespace {

constexpr size_t kReadBytes = size_t{64} << 10;
constexpr int32_t kWindow = 4 << 20;
constexpr size_t kLargestMessage = size_t{64} << 20;

// Wipes a string, its capacity too, at the end of the block.
struct Wiped {
  Wiped() = default;
  explicit Wiped(std::string bytes) : text(std::move(bytes)) {}
  ~Wiped() {
    text.resize(text.capacity());
    OPENSSL_cleanse(text.data(), text.size());
  }
  Wiped(const Wiped&) = delete;
  Wiped& operator=(const Wiped&) = delete;
  std::string text;
};

// nghttp2's own buffers have had all that was sent.
void free_wiped(void* memory, void*) {
  if (memory != nullptr) OPENSSL_cleanse(memory, malloc_usable_size(memory));
  std::free(memory);
}

// What the callbacks of nghttp2 fill.
struct Exchange {
  explicit Exchange(const std::function<bool(std::string_view)>& taker) : take(taker) {}

  Wiped out;  // the framed requests
  size_t sent = 0;
  const std::function<bool(std::string_view)>& take;
  Deframer deframer;
  std::string http_status, content_type, grpc_status, grpc_message;
  std::string wrong;
  Status refused;  // what this side says to an answer that it does not take
  bool closed = false;

  // Else it is a page of whoever stands before the server.
  bool is_grpc() const {
    return http_status == "200" && classify_content_type(content_type) == ContentType::kGrpc;
  }
};

ssize_t give_requests(nghttp2_session*, int32_t, uint8_t* buffer, size_t size, uint32_t* flags,
                      nghttp2_data_source* source, void*) {
  auto& call = *static_cast<Exchange*>(source->ptr);
  const size_t count = std::min(size, call.out.text.size() - call.sent);
  std::memcpy(buffer, call.out.text.data() + call.sent, count);
  call.sent += count;
  if (call.sent == call.out.text.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return static_cast<ssize_t>(count);
}

// The call that a frame belongs to; null once it has ended.
Exchange* call_of(nghttp2_session* session, int32_t stream) {
  return static_cast<Exchange*>(nghttp2_session_get_stream_user_data(session, stream));
}

int on_header(nghttp2_session* session, const nghttp2_frame* frame, const uint8_t* name,
              size_t name_size, const uint8_t* value, size_t value_size, uint8_t, void*) {
  Exchange* call = call_of(session, frame->hd.stream_id);
  if (call == nullptr) return 0;
  const std::string_view key(reinterpret_cast<const char*>(name), name_size);
  const std::string text(reinterpret_cast<const char*>(value), value_size);
  if (key == ":status") call->http_status = text;
  if (key == "content-type") call->content_type = text;
  if (key == "grpc-status") call->grpc_status = text;
  if (key == "grpc-message") call->grpc_message = text;
  return 0;
}

int on_data(nghttp2_session* session, uint8_t, int32_t stream, const uint8_t* data, size_t size,
            void*) {
  Exchange* call = call_of(session, stream);
  if (call == nullptr || !call->is_grpc()) return 0;
  std::string_view in(reinterpret_cast<const char*>(data), size);
  Wiped message;
  while (call->wrong.empty()) {
    switch (call->deframer.next(in, message.text, call->refused)) {
      case Deframer::Step::kNeedMore:
        return 0;
      case Deframer::Step::kError:
        call->wrong = "the answer is no gRPC message: " + call->refused.message;
        break;
      case Deframer::Step::kMessage:
        if (!call->take(message.text)) call->wrong = "the answer was not taken";
        break;
    }
  }
  return 0;
}

int on_close(nghttp2_session* session, int32_t stream, uint32_t, void*) {
  if (Exchange* call = call_of(session, stream)) call->closed = true;
  return 0;
}

// gRPC's codes for answers that are not its own (gRPC's "HTTP to gRPC status code mapping").
int code_of_http(int status) {
  switch (status) {
    case 400:
      return kInternal;
    case 401:
      return kUnauthenticated;
    case 403:
      return kPermissionDenied;
    case 404:
      return kUnimplemented;
    case 429:
    case 502:
    case 503:
    case 504:
      return kUnavailable;
    default:
      return kUnknown;
  }
}

// An answer by somebody before the server, or in its place.
CallEnd http_end(std::string_view status) {
  int number = 0;
  (void)std::from_chars(status.data(), status.data() + status.size(), number);
  return {
      true, code_of_http(number),
      "not a gRPC server but a load balancer or proxy, it seems, answered with the HTTP status " +
          std::to_string(number) + " " + std::string(reason_phrase(number))};
}

// As gRPC names a Unix socket.
std::string grpc_authority(const ClientTarget& target) {
  if (!target.unix_path.empty()) return "localhost";
  const bool v6 = target.host.find(':') != std::string::npos;
  return (v6 ? "[" + target.host + "]" : target.host) + ":" + target.port;
}

// gRPC's: at most eight digits and a unit.
std::string timeout_text(base::Duration within) {
  const int64_t millis = std::chrono::ceil<std::chrono::milliseconds>(within).count();
  constexpr int64_t kMost = 99'999'999;
  return millis <= kMost ? std::to_string(millis) + "m"
                         : std::to_string(std::min(millis / 1000, kMost)) + "S";
}

CallEnd verdict(const Exchange& call) {
  if (call.refused.code == kResourceExhausted) {
    return {true, call.refused.code, call.refused.message};
  }
  if (!call.wrong.empty()) return {false, 0, call.wrong};
  if (!call.closed) return {false, 0, "the connection broke off"};
  if (call.grpc_status == "0") return {true, 0, ""};
  if (call.grpc_status.empty()) {
    if (call.http_status.empty() || call.is_grpc()) return {false, 0, "the call was reset"};
    return http_end(call.http_status);
  }
  CallEnd out{true, kUnknown, ""};
  const char* end = call.grpc_status.data() + call.grpc_status.size();
  (void)std::from_chars(call.grpc_status.data(), end, out.code);
  out.text = "it answered: " + call.grpc_message + " (code " + call.grpc_status + ")";
  return out;
}

// What is left of a call's time.
class Countdown {
 public:
  explicit Countdown(CallLimit limit) : clock_(limit.clock) {
    if (clock_ != nullptr) end_ = clock_->now() + limit.within;
  }
  bool over() const { return clock_ != nullptr && clock_->now() >= end_; }
  // Whether there is any; the next read or write waits no longer.
  bool left(ClientSocket& socket) const {
    if (clock_ == nullptr) return true;
    const base::Duration left = end_ - clock_->now();
    if (left.count() > 0) socket.set_patience(left);
    return left.count() > 0;
  }

 private:
  const base::Clock* const clock_;
  base::MonotonicTime end_;
};

}  // namespace

class ClientConnection::Session {
 public:
  Session() {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_mem memory{nullptr, [](size_t size, void*) { return std::malloc(size); }, free_wiped,
                       [](size_t count, size_t size, void*) { return std::calloc(count, size); },
                       [](void* at, size_t size, void*) { return std::realloc(at, size); }};
    nghttp2_session_client_new3(&session_, callbacks, nullptr, nullptr, &memory);
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindow};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindow);
  }
  ~Session() { nghttp2_session_del(session_); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // The stream, or below 0.
  int32_t submit(const ClientTarget& target, const std::string& method, base::Duration within,
                 Exchange& call) {
    const std::string authority = grpc_authority(target);
    const std::string timeout = timeout_text(within);
    std::vector<nghttp2_nv> head = {constant_nv(":method", "POST"),
                                    constant_nv(":scheme", target.tls ? "https" : "http"),
                                    copied_nv(":path", method),
                                    copied_nv(":authority", authority),
                                    constant_nv("content-type", "application/grpc"),
                                    constant_nv("te", "trailers"),
                                    constant_nv("user-agent", "keelson")};
    if (within.count() != 0) head.push_back(copied_nv("grpc-timeout", timeout));
    if (!target.token.empty()) head.push_back(copied_nv("token", target.token));
    nghttp2_data_provider body{};
    body.source.ptr = &call;
    body.read_callback = give_requests;
    return nghttp2_submit_request(session_, nullptr, head.data(), head.size(), &body, &call);
  }
  // The rest of the answer is not wanted; what is under way of it is passed over.
  void cancel(int32_t stream) {
    (void)nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL);
  }
  // Of an answer in HTTP/1, after which nothing else is understood; "" without one.
  const std::string& http1_status() const { return http1_status_; }
  void forget(int32_t stream) { nghttp2_session_set_stream_user_data(session_, stream, nullptr); }

  bool send_pending(ClientSocket& socket) {
    Wiped frames;
    for (;;) {
      const uint8_t* data = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &data);
      if (size < 0) return false;
      if (size == 0) return frames.text.empty() || socket.write(frames.text);
      frames.text.append(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
    }
  }
  bool receive(ClientSocket& socket) {
    const Wiped read(socket.read(kReadBytes));
    const std::string& bytes = read.text;
    constexpr std::string_view kHttp1 = "HTTP/1.1 ";
    if (std::exchange(first_, false) && bytes.starts_with(kHttp1.substr(0, 7)))
      http1_status_ = bytes.substr(std::min(kHttp1.size(), bytes.size()), 3);
    return !bytes.empty() && http1_status_.empty() &&
           nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(bytes.data()),
                                    bytes.size()) >= 0;
  }

 private:
  nghttp2_session* session_ = nullptr;
  bool first_ = true;  // nothing has come yet
  std::string http1_status_;
};

ClientConnection::ClientConnection(const ClientTarget& target, std::unique_ptr<ClientSocket> socket)
    : target_(target), socket_(std::move(socket)), session_(std::make_unique<Session>()) {}
ClientConnection::~ClientConnection() = default;

std::string ClientConnection::open(const ClientTarget& target, base::Duration patience,
                                   std::unique_ptr<ClientConnection>& out) {
  std::unique_ptr<ClientSocket> socket;
  std::string wrong = ClientSocket::open(target, patience, socket);
  if (wrong.empty()) out.reset(new ClientConnection(target, std::move(socket)));
  return wrong;
}

CallEnd ClientConnection::call(const std::string& method, std::span<const std::string> requests,
                               const std::function<bool(std::string_view message)>& take,
                               CallLimit limit) {
  Exchange call(take);
  call.deframer.configure(Encoding::kIdentity, "", kLargestMessage);
  size_t room = 0;
  for (const std::string& request : requests) room += request.size() + 5;
  call.out.text.reserve(room);  // so that no copy stays behind
  for (const std::string& request : requests) {
    const auto size = static_cast<uint32_t>(request.size());
    for (int shift : {32, 24, 16, 8, 0})
      call.out.text += static_cast<char>(uint64_t{size} >> shift);
    call.out.text += request;
  }
  const Countdown time(limit);
  const int32_t stream = session_->submit(target_, method, limit.within, call);
  bool open = stream > 0 && time.left(*socket_) && session_->send_pending(*socket_);
  while (open && !call.closed && call.wrong.empty()) {
    open = time.left(*socket_) && session_->receive(*socket_) && session_->send_pending(*socket_);
  }
  if (open && call.refused.code != 0 && !call.closed) {
    session_->cancel(stream);
    (void)session_->send_pending(*socket_);
  }
  if (stream > 0) session_->forget(stream);
  CallEnd end = verdict(call);
  if (!open && time.over()) end = {false, 0, "it did not answer in time"};
  if (!session_->http1_status().empty()) end = {false, 0, http_end(session_->http1_status()).text};
  if (!end.text.empty()) end.text = target_.where() + ": " + end.text;
  return end;
}

}  // namespace keelson::transport
