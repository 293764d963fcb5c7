// The sending half of GrpcCall: response headers, message bytes, trailers.
#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/prefetch.h"
#include "shim/transport/grpc/grpc_call.h"
#include "shim/transport/grpc/grpc_wire.h"
#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {
namespace {

// DATA frames of one turn: long answers take turns with others.
constexpr int kFramesPerTurn = 4;

using Fields = std::vector<HeaderField>;

// Encodes binary values in place.
void append_metadata(Metadata& metadata, Fields& out) {
  for (auto& [name, value] : metadata) {
    if (name.ends_with("-bin")) value = base64_encode(value);
    out.push_back({name, value});
  }
}

Fields head_fields(Metadata& initial) {
  Fields fields = {{":status", "200"}, {"content-type", "application/grpc"}};
  append_metadata(initial, fields);
  return fields;
}

}  // namespace

H2Stream::Left GrpcCall::produce(H2Writer& out) {
  if (!responded_ && out_bytes_ > 0) write_head(out);
  for (int frames = 0; out_bytes_ > 0; ++frames) {
    if (frames == kFramesPerTurn || out.gather()->full()) return Left::kMore;
    const size_t n = out.data(*this, out_bytes_);
    if (n == 0) return Left::kNoRoom;
    write(n, *out.gather());
  }
  if (!done_) return Left::kNothing;
  write_end(out);
  return Left::kEnded;
}

void GrpcCall::write_head(H2Writer& out) {
  responded_ = true;
  if (initial_.empty()) return out.grpc_head(id);
  out.headers(id, head_fields(initial_), false);
}

// Trailers; without an answer before them they are all there is, and have the head's fields too.
void GrpcCall::write_end(H2Writer& out) {
  const bool only = !std::exchange(responded_, true);
  if (!only && status_.code == kOk && status_.message.empty() && trailing_.empty())
    return out.grpc_ok(id);
  const std::string code = std::to_string(status_.code);
  const std::string message = encode_grpc_message(status_.message);
  Fields fields;
  if (only) fields = head_fields(initial_);
  fields.push_back({"grpc-status", code});
  if (!message.empty()) fields.push_back({"grpc-message", message});
  if (only && status_.code == kUnimplemented)
    fields.push_back({"grpc-accept-encoding", kAcceptedEncodings});
  append_metadata(trailing_, fields);
  out.headers(id, fields, true);
}

// Writes from the current part of `message`; true when the part is at its end.
bool GrpcCall::write_part(OutMessage& message, size_t& length, Gather& gather) {
  std::string_view part;
  if (message.part == 0)
    part = {message.prefix, sizeof message.prefix};
  else if (message.part == 1)
    part = message.payload.head;
  else
    part = message.payload.tail[message.part - 2].bytes;
  // The records of a list lie apart, where the processor does not look ahead by itself.
  if (message.at == 0 && message.part >= 1 && message.part <= message.payload.tail.size()) {
    const std::string_view next = message.payload.tail[message.part - 1].bytes;
    base::prefetch(next.data(), std::min<size_t>(next.size(), 1024));
  }
  const size_t n = std::min(length, part.size() - message.at);
  gather.append_stable(part.substr(message.at, n));
  message.at += n;
  message.left -= n;
  length -= n;
  return message.at == part.size();
}

void GrpcCall::watch_for_stall() {
  constexpr size_t kMinStalledBytes = 32 << 10;
  const ServerOptions& options = session->shared().options;
  if (out_bytes_ < kMinStalledBytes || stall_timer_.armed() || !options.memory_wanted) return;
  written_ = false;
  session->loop().timers().set(stall_timer_, session->loop().now() + options.stall_timeout);
}

// As INTERNAL_ERROR, after which etcd's client resumes a watch but repeats no write.
void GrpcCall::on_stall_timeout(void* self) {
  const std::shared_ptr<GrpcCall> call = static_cast<GrpcCall*>(self)->shared_from_this();
  // That is ResourceExhausted, as for any other response that does not fit in memory.
  if (call->cut_short_) return call->session->reset(*call, h2::kEnhanceYourCalm);
  if (call->written_ || call->out_bytes_ == 0 || !call->session->shared().options.memory_wanted())
    return call->watch_for_stall();
  call->session->reset(*call, h2::kInternalError);
}

void GrpcCall::uncount(size_t bytes) {
  const size_t of_list = std::min(bytes, list_bytes_);
  list_bytes_ -= of_list;
  if (of_list > 0) session->answers().count(-static_cast<ssize_t>(of_list), true);
  session->answers().count(-static_cast<ssize_t>(bytes - of_list));
}

void GrpcCall::write(size_t length, Gather& gather) {
  out_bytes_ -= length;
  uncount(length);
  written_ = true;
  while (length > 0) {
    OutMessage& message = out_[out_at_];
    while (length > 0 && message.left > 0) {
      if (!write_part(message, length, gather)) continue;
      ++message.part;
      message.at = 0;
    }
    if (message.left > 0) break;
    const size_t size = message.payload.size();
    queued_.fetch_sub(size, std::memory_order_relaxed);
    if (size >= Gather::kReferenceBytes) gather.keep(std::move(message.payload));
    if (++out_at_ < out_.size()) continue;
    out_.clear();
    out_at_ = 0;
  }
  // Popping one by one from the front of a long queue; the spent part is dropped now and then.
  if (out_at_ >= 64 && out_at_ * 2 >= out_.size()) {
    out_.erase(out_.begin(), out_.begin() + static_cast<std::ptrdiff_t>(out_at_));
    out_at_ = 0;
  }
  if (handler_ == nullptr || writable_due_ || queued_bytes() > kLowWater) return;
  if (!above_.exchange(false, std::memory_order_relaxed) && !paused_) return;
  writable_due_ = true;
  session->defer(shared_from_this());
}

}  // namespace keelson::transport
