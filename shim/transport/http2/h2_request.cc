// How an HTTP/2 request becomes a call, an exchange or an error.
#include <algorithm>
#include <utility>

#include "shim/transport/grpc/grpc_call.h"
#include "shim/transport/grpc/grpc_wire.h"
#include "shim/transport/http2/h2_http.h"
#include "shim/transport/http2/h2_http_stream.h"
#include "shim/transport/http2/h2_refusal.h"
#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {

void H2Session::refuse(int32_t id, int http_status, Status status) {
  // A few bytes that name a long header in the table are answered with all of it.
  work_in_vain(VainWork::kReply + static_cast<int64_t>(status.message.size() / 64));
  auto refusal = std::make_shared<H2Refusal>(http_status, std::move(status), refusals_);
  attach(refusal, id);
  queue(*refusal);
}

void H2Session::on_request(int32_t id) {
  // A byte or two can name a long header in the table.
  const size_t head = head_.cost();
  if (head > kShortHead && !requests_.hold(static_cast<ssize_t>(head_held_ = head))) {
    requests_.hold(-static_cast<ssize_t>(std::exchange(head_held_, 0)));
    work_in_vain(VainWork::kCall);
    return refuse(id, 503, {kResourceExhausted, "grpc: too many bytes of unfinished messages"});
  }
  if (head_.too_large()) {
    return refuse(id, 431,
                  {kResourceExhausted, "received header list larger than max (" +
                                           std::to_string(RequestHead::kMaxBytes) + ")"});
  }
  const ContentType type = classify_content_type(head_.content_type);
  if (serves_.grpc && type == ContentType::kGrpc) return on_grpc_request(id);
  if (serves_.http && type == ContentType::kOther) return on_http_request(id);
  refuse(id, 415,
         {kInvalidArgument, "invalid gRPC request content-type " + go_quote(head_.content_type)});
}

bool H2Session::check_grpc_head(int32_t id, base::Duration& timeout) {
  if (head_.has_timeout) {
    std::string error;
    const std::optional<base::Duration> parsed = parse_timeout(head_.timeout, error);
    if (!parsed) return refuse(id, 400, {kInternal, "malformed grpc-timeout: " + error}), false;
    timeout = *parsed;
  }
  if (head_.hosts == 0)
    return refuse(id, 400, {kInternal, "no host or :authority header present"}), false;
  if (head_.method != "POST") {
    refuse(id, 405,
           {kInternal, "Received a HEADERS frame with :method " + go_quote(head_.method) +
                           " which should be POST"});
    return false;
  }
  if (head_.has_timeout && timeout.count() <= 0)
    return refuse(id, 200, {kDeadlineExceeded, "context deadline exceeded"}), false;
  return true;
}

void H2Session::on_grpc_request(int32_t id) {
  base::Duration timeout{0};
  if (!check_grpc_head(id, timeout)) return;
  std::string error;
  std::shared_ptr<const CallInfo> info = call_info(error);
  if (info == nullptr) return refuse(id, 400, {kInternal, error});
  const MethodEntry* entry = shared().methods->find(head_.path);
  if (entry == nullptr) return refuse(id, 200, shared().methods->unknown(head_.path));
  const Encoding encoding = encoding_of(head_.encoding);
  const auto not_decoded = [this] {
    return Status{kUnimplemented, "grpc: Decompressor is not installed for grpc-encoding " +
                                      go_quote(head_.encoding)};
  };
  // No name of an encoding, but something to have it sent back, and kept until then.
  if (head_.encoding.size() > 64) return refuse(id, 200, not_decoded());
  auto call = std::make_shared<GrpcCall>(*entry, std::move(info));
  attach(call, id);
  std::optional<base::MonotonicTime> deadline;
  if (head_.has_timeout) {
    const base::Duration most = base::Duration(INT64_MAX) - loop().now().since_start;
    deadline = loop().now() + std::min(timeout, most);
  }
  call->begin(encoding, head_.encoding, deadline);
  if (encoding == Encoding::kUnknown) call->finish(not_decoded());
}

std::shared_ptr<const CallInfo> H2Session::call_info(std::string& error) {
  if (info_ != nullptr && info_key_ == head_.raw()) return info_;
  auto made = std::make_shared<CallInfo>();
  if (!head_.metadata(made->metadata, error)) return nullptr;
  made->peer = connection_.peer();
  made->inbox = loop().inbox();
  if (head_.raw().size() > kUsualHead) return made;
  info_key_ = head_.raw();
  info_ = made;
  return made;
}

void H2Session::on_http_request(int32_t id) {
  HttpRequest request;
  request.headers = head_.http_headers();
  request.method = head_.method;
  split_target(head_.path, request);
  request.peer = connection_.peer();
  if (shared().http_streams) {
    if (base::HttpStreamHandler handler = shared().http_streams(request)) {
      auto stream = std::make_shared<H2HttpStream>(std::move(request), std::move(handler));
      attach(stream, id);
      return stream->begin();
    }
  }
  attach(std::make_shared<H2Http>(std::move(request), loop().inbox(),
                                  max_body_bytes(shared().options)),
         id);
}

}  // namespace keelson::transport
