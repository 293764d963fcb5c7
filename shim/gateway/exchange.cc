#include "shim/gateway/exchange.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/grpc_code.h"
#include "api/base/seconds.h"
#include "shim/gateway/json_parser.h"

namespace keelson::gateway {
namespace {

// JSON bytes per byte of a message. Base64 needs 4/3, and twice that if every "/" is escaped.
constexpr size_t kJsonExpansion = 4;
// JSON that is printed in one step. A stream's messages should usually fit in one HTTP chunk.
constexpr size_t kUnaryPieceBytes = 256 << 10, kStreamPieceBytes = 4 << 20;
// These are served even when other clients have filled the buffers.
constexpr size_t kSmallRequestBytes = 4 << 10, kSmallResponseBytes = 64 << 10;
// The most JSON that is parsed on the I/O thread: about 10 ms at worst.
constexpr size_t kInlineJsonBytes = 64 << 10;
// For a client that makes no progress with a single request or response. Streams have no limit.
constexpr base::Duration kReadTimeout = std::chrono::minutes(1);
constexpr base::Duration kWriteTimeout = std::chrono::minutes(5);
constexpr base::Duration kAdmissionInterval = std::chrono::milliseconds(20);

}  // namespace

Exchange::Exchange(transport::IoLoop& loop, const Target& target, CallHead head, Client client)
    : loop_(loop),
      target_(target),
      client_(std::move(client)),
      call_(std::make_shared<GatewayCall>(std::move(head), method().server_streaming, loop.inbox(),
                                          [this] { pump(); })),
      admission_timer_([](void* self) { static_cast<Exchange*>(self)->admit(); }, this),
      deadline_timer_([](void* self) { static_cast<Exchange*>(self)->on_deadline(); }, this),
      call_slot_(target.usage.calls, options().max_concurrent_streams > 0
                                         ? options().max_concurrent_streams
                                         : SIZE_MAX),
      request_bytes_(loop.shared().held_bytes, options().max_held_bytes),
      response_bytes_(target.usage.unread_bytes, options().max_unsent_bytes),
      splitter_(kJsonExpansion * options().max_message_bytes) {
  if (const auto deadline = call_->deadline()) loop_.timers().set(deadline_timer_, *deadline);
  if (!method().client_streaming) {
    client_.http->set_patience(
        {kReadTimeout, method().server_streaming ? base::Duration(0) : kWriteTimeout});
  }
  admit();
}

// etcd's gateway uses one gRPC connection, so --max-concurrent-streams bounds all its calls.
void Exchange::admit() {
  if (!call_slot_.resize(1))
    return loop_.timers().set(admission_timer_, loop_.now() + kAdmissionInterval);
  if (method().client_streaming) start_call();
  pump();
}

void Exchange::start_call() {
  started_ = loop_.now();
  target_.entry.started->add();
  if (method().open) handler_ = method().open(call_);
}

void Exchange::on_deadline() {
  // The error would wait behind a response that the client does not read.
  if (printer_) return abort(base::grpc::kDeadlineExceeded);
  fail({base::grpc::kDeadlineExceeded, "context deadline exceeded"});
  // Such a response may have been queued just now, so look again unless the call ends.
  loop_.timers().set(deadline_timer_, loop_.now() + std::chrono::seconds(1));
}

void Exchange::on_drain() {
  if (method().endless) fail(transport::server_stopped());
}

bool Exchange::on_stop() {
  fail(transport::server_stopped());
  return true;
}

void Exchange::on_end(std::string_view) {
  end_call(base::grpc::kCanceled);
  if (handler_ != nullptr) handler_->on_end();
}

void Exchange::pump() {
  write_responses();
  if (handler_ != nullptr && !call_->cancelled() && call_->take_writable(handler_paused_)) {
    handler_->on_writable();
    handler_paused_ = handler_paused_ && handler_->wants_pause();
  }
  read_requests();
  resume_input();
}

void Exchange::on_writable() {
  resume_input();  // first, or a busy watch would keep its WebSocket from ever being read
  pump();
}

void Exchange::resume_input() {
  if (!transport_paused_ || !wants_input()) return;
  transport_paused_ = false;
  client_.http->read_on();
}

bool Exchange::on_data(std::string_view piece) {
  client_.framing->receive(piece, input_);
  read_requests();
  transport_paused_ = !wants_input();
  return !transport_paused_;
}

void Exchange::on_whole() {
  if (client_.websocket) return;  // this is the end of the handshake
  body_ended_ = true;
  read_requests();
}

bool Exchange::wants_input() {
  // Pongs must not pile up for a client that sends pings and does not read.
  return input_.empty() && (!client_.websocket || client_.http->poll_writable());
}

void Exchange::read_requests() {
  const bool admitted = call_slot_.size() > 0;
  // As in etcd, whatever follows a method's only request is ignored.
  const auto discarding = [this] {
    return input_closed_ || (has_request_ && !method().client_streaming);
  };
  std::string_view rest = input_;
  while (admitted && !rest.empty() && !handler_paused_ && !parsing_ && !discarding()) {
    absl::StatusOr<std::string> json = splitter_.next(rest);
    if (!json.ok()) {
      fail(to_call_status(json.status()));
    } else if (!json->empty()) {
      on_json(*std::move(json));
    }
  }
  if (rest.empty() || discarding()) {
    std::string().swap(input_);
  } else {
    input_.erase(0, input_.size() - rest.size());
  }
  if (admitted && body_ended_ && input_.empty() && !input_closed_ && !parsing_) {
    splitter_.buffered_bytes() > 0 ? on_malformed(absl::InvalidArgumentError("unexpected EOF"))
                                   : end_input();
  }
  const size_t held = input_.size() + splitter_.buffered_bytes() + request_.size() +
                      (parsing_ ? parsing_->json_bytes() : 0);
  if (!request_bytes_.resize(held > kSmallRequestBytes ? held : 0)) {
    fail({base::grpc::kResourceExhausted, "grpc: too many bytes of unfinished messages"});
  }
}

void Exchange::on_json(std::string json) {
  const google::protobuf::Descriptor& type = *target_.rpc.input_type();
  if (json.size() <= kInlineJsonBytes) return on_parsed(parse_json(type, json));
  parsing_.emplace(target_.parsers, loop_.inbox(), type, std::move(json),
                   [this](absl::StatusOr<std::string> message) {
                     parsing_.reset();
                     on_parsed(std::move(message));
                     pump();
                   });
}

void Exchange::on_parsed(absl::StatusOr<std::string> message) {
  if (!message.ok()) return on_malformed(message.status());
  if (message->size() > options().max_message_bytes) {
    return fail({base::grpc::kResourceExhausted,
                 absl::StrCat("grpc: received message larger than max (", message->size(), " vs. ",
                              options().max_message_bytes, ")")});
  }
  has_request_ = true;
  if (method().client_streaming) return dispatch(*std::move(message));
  request_ = *std::move(message);
  if (client_.websocket) end_input();
}

void Exchange::on_malformed(const absl::Status& error) {
  // etcd takes this for the end of the body, so a watch with a stray brace behind it works.
  if (has_request_ && !client_.websocket) return end_input();
  fail(to_call_status(error));
}

void Exchange::end_input() {
  input_closed_ = true;
  splitter_.discard();
  if (!method().client_streaming) {
    start_call();
    dispatch(std::exchange(request_, {}));  // an empty body is an empty request
  }
  if (handler_ != nullptr) handler_->on_half_close();
}

void Exchange::dispatch(std::string message) {
  target_.entry.received->add();
  target_.methods.received_bytes().add(message.size());
  if (handler_ == nullptr) {
    slow_call_timer_.start(method(), message, loop_.now());
    return method().unary(call_, std::move(message));
  }
  handler_->on_message(std::move(message));
  handler_paused_ = handler_->wants_pause();
}

void Exchange::fail(transport::Status status) {
  input_closed_ = true;
  splitter_.discard();
  parsing_.reset();
  std::string().swap(request_);
  call_->finish(std::move(status));
}

// Stops when the transport has enough to send, so other connections get a turn between pieces.
void Exchange::write_responses() {
  const bool streaming = method().server_streaming;
  while (!call_->cancelled() && (printer_ || begin_response()) && client_.http->poll_writable()) {
    const absl::Status printed =
        printer_->print(streaming ? kStreamPieceBytes : kUnaryPieceBytes, output_);
    if (!printed.ok()) {
      KEELSON_LOG(loop_.shared().logger, kWarn, "failed to send a gateway response",
                  {"error", printed.ToString()});
      return abort(printed.raw_code());
    }
    const bool last = printer_->done();
    if (last && streaming) output_ += '}';
    client_.framing->send(std::exchange(output_, {}), last);
    if (!last) continue;
    call_->mark_sent(printer_->message_bytes());
    printer_.reset();
  }
}

// False if there is no response to print, now or any more.
bool Exchange::begin_response() {
  std::optional<base::Payload> message = call_->take_message();
  if (!message) {
    if (const auto status = call_->final_status()) finish(*status);
    return false;
  }
  slow_call_timer_.stop(call_->peer(), &*message);
  const size_t size = message->size();
  if (method().server_streaming) {
    output_ = R"({"result":)";
  } else if (size > kSmallResponseBytes && !response_bytes_.resize(size)) {
    finish({base::grpc::kResourceExhausted,
            "the request was executed, but its response was dropped because gateway clients have "
            "left too many bytes unread"});
    return false;
  }
  target_.entry.sent->add();
  target_.methods.sent_bytes().add(size);
  printer_.emplace(*target_.rpc.output_type(), *std::move(message));
  return true;
}

void Exchange::finish(const transport::Status& status) {
  if (status.code != base::grpc::kOk) {
    base::HttpResponse error = error_response(status);
    if (started_ && method().server_streaming) error.body = R"({"error":)" + error.body + "}";
    client_.framing->send_error(std::move(error));
  }
  client_.framing->finish();
  end_call(status.code);
}

void Exchange::abort(int code) {
  client_.http->cancel();
  end_call(code);
}

void Exchange::end_call(int code) {
  if (call_->cancelled()) return;
  call_->detach();
  input_closed_ = true;
  parsing_.reset();
  call_slot_.resize(0);
  loop_.timers().cancel(admission_timer_);
  loop_.timers().cancel(deadline_timer_);
  if (!started_) return;
  slow_call_timer_.stop(call_->peer(), nullptr);
  target_.entry.count_handled(code);
  if (target_.entry.seconds == nullptr) return;
  target_.entry.seconds->observe(base::seconds(loop_.shared().clock.now() - *started_));
}

}  // namespace keelson::gateway
