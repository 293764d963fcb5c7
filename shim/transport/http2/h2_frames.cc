// What comes in on an HTTP/2 connection, frame by frame (RFC 9113, sections 3.4, 4 to 6, 8.1).
#include <algorithm>
#include <utility>

#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {
namespace {

constexpr size_t kSettingBytes = 6, kMostSettings = 100;  // etcd takes as many
// A part of a header block below this size is work for nothing: clients fill the frames.
constexpr size_t kWholePart = 1024;

// Takes the padding off; false: it is longer than the frame.
bool unpad(const h2::FrameHead& head, std::string_view& payload) {
  if ((head.flags & h2::kPadded) == 0) return true;
  if (payload.empty()) return false;
  const size_t padding = static_cast<uint8_t>(payload[0]);
  payload.remove_prefix(1);
  if (padding > payload.size()) return false;
  payload.remove_suffix(padding);
  return true;
}

uint32_t low_31_bits(std::string_view payload) {
  return base::load_be32(payload.data()) & INT32_MAX;
}

}  // namespace

bool H2Session::on_bytes(std::string_view bytes) {
  pings_.heard();
  if (!cut_.empty()) {
    // So much is added as the cut frame lacks: first to its head, then to the whole.
    while (cut_.size() < next_size(cut_)) {
      const size_t n = std::min(next_size(cut_) - cut_.size(), bytes.size());
      if (n == 0) return true;
      cut_.append(bytes.substr(0, n));
      bytes.remove_prefix(n);
    }
    take(std::exchange(cut_, {}));
  }
  const size_t taken = take(bytes);
  if (broken_) return false;
  if (taken < bytes.size()) cut_.assign(bytes.substr(taken));
  return true;
}

// How many bytes the next item has that `in` begins with, as far as `in` tells.
size_t H2Session::next_size(std::string_view in) const {
  if (!preface_seen_) return kPreface.size();
  if (in.size() < h2::kHeadBytes) return h2::kHeadBytes;
  const uint32_t length = h2::read_head(in.data()).length;
  // What is too long is refused by its head.
  return length > h2::kPayloadBytes ? h2::kHeadBytes : h2::kHeadBytes + length;
}

// Handles what is whole and gives its size.
size_t H2Session::take(std::string_view in) {
  size_t at = 0;
  while (!broken_) {
    const std::string_view rest = in.substr(at);
    const size_t size = next_size(rest);
    if (rest.size() < size) break;
    at += size;
    if (preface_seen_) [[likely]]
      on_frame(h2::read_head(rest.data()), rest.substr(h2::kHeadBytes, size - h2::kHeadBytes));
    else if (rest.starts_with(kPreface))
      preface_seen_ = true;
    else
      give_up(h2::kProtocolError, "bad preface");
  }
  return at;
}

void H2Session::on_frame(const h2::FrameHead& head, std::string_view payload) {
  if (head.length > h2::kPayloadBytes) return give_up(h2::kFrameSizeError);
  if (block_id_ != 0 && (head.type != h2::kContinuation || head.id != block_id_))
    return give_up(h2::kProtocolError, "expected a CONTINUATION frame");
  if (!settled_ && (head.type != h2::kSettings || (head.flags & h2::kAck) != 0))
    return give_up(h2::kProtocolError, "the first frame must be SETTINGS");
  switch (head.type) {
    case h2::kData:
    case h2::kHeaders:
    case h2::kPriority:
    case h2::kRstStream:
    case h2::kContinuation:
      if (head.id == 0) return give_up(h2::kProtocolError, "stream frame with stream ID 0");
      return on_stream_frame(head, payload);
    case h2::kWindowUpdate:
      return on_window_update(head, payload);
    case h2::kSettings:
    case h2::kPing:
    case h2::kGoaway:
      if (head.id != 0)
        return give_up(h2::kProtocolError, "connection frame with a non-zero stream ID");
      return on_connection_frame(head, payload);
    case h2::kPushPromise:
      return give_up(h2::kProtocolError, "PUSH_PROMISE from a client");
    default:
      return work_in_vain(VainWork::kFrame);  // of an extension
  }
}

void H2Session::on_stream_frame(const h2::FrameHead& head, std::string_view payload) {
  switch (head.type) {
    case h2::kData:
      return on_data(head, payload);
    case h2::kHeaders:
      return on_headers(head, payload);
    case h2::kContinuation:
      return on_continuation(head, payload);
    case h2::kPriority:
      work_in_vain(VainWork::kFrame);
      if (payload.size() != 5) return fail_stream(head.id, h2::kFrameSizeError);
      if (low_31_bits(payload) == static_cast<uint32_t>(head.id))
        return fail_stream(head.id, h2::kProtocolError);
      return;
    default:  // RST_STREAM
      if (payload.size() != 4) return give_up(h2::kFrameSizeError);
      if (is_idle(head.id)) return give_up(h2::kProtocolError, "no such stream");
      return on_reset(head.id);
  }
}

// Clients end calls so when they have what they wanted (KeepAliveOnce), too. Only a call that is
// not answered yet was for nothing.
void H2Session::on_reset(int32_t id) {
  const H2Stream* stream = find(id);
  work_in_vain(stream != nullptr && !stream->responded_ ? VainWork::kCall : VainWork::kFrame);
  close(id);
}

void H2Session::on_connection_frame(const h2::FrameHead& head, std::string_view payload) {
  const bool ack = (head.flags & h2::kAck) != 0;
  switch (head.type) {
    case h2::kSettings:
      return ack && payload.empty() ? void() : on_settings(ack, payload);
    case h2::kPing:
      if (payload.size() != 8) return give_up(h2::kFrameSizeError);
      return ack ? on_ping_ack(payload) : on_ping(payload);
    default:  // GOAWAY
      if (payload.size() < 8) return give_up(h2::kFrameSizeError);
      peer_leaves_ = true;
  }
}

void H2Session::on_data(const h2::FrameHead& head, std::string_view payload) {
  if (!requests_.take(head.length)) return give_up(h2::kFlowControlError);
  if (!unpad(head, payload)) return give_up(h2::kProtocolError, "padding");
  if (payload.empty() && (head.flags & h2::kEndStream) == 0) work_in_vain(VainWork::kFrame);
  H2Stream* stream = find(head.id);
  if (stream != nullptr && !stream->remote_ended_) return on_body(*stream, head, payload);
  if (is_idle(head.id)) return give_up(h2::kProtocolError, "no such stream");
  // They may have been on their way when we answered early.
  work_in_vain(VainWork::kReply);
  if (stream != nullptr) return reset(*stream, h2::kStreamClosed);
  writer_.control(h2::kRstStream, head.id, h2::kStreamClosed);
}

void H2Session::on_body(H2Stream& stream, const h2::FrameHead& head, std::string_view body) {
  if (!RequestRoom::take(stream, head.length)) return fail_stream(head.id, h2::kFlowControlError);
  if (head.length > body.size()) requests_.consume(stream, head.length - body.size());
  stream.body_ += static_cast<int64_t>(body.size());
  if (stream.announced_body_ >= 0 && stream.body_ > stream.announced_body_)
    return fail_stream(head.id, h2::kProtocolError);
  const bool last = (head.flags & h2::kEndStream) != 0;
  stream.remote_ended_ = last;  // no window is opened any more
  if (!body.empty()) stream.on_data(body, last);
  if (last) on_remote_end(stream);
}

void H2Session::on_remote_end(H2Stream& stream) {
  if (stream.announced_body_ >= 0 && stream.body_ != stream.announced_body_)
    return fail_stream(stream.id, h2::kProtocolError);
  stream.remote_ended_ = true;
  stream.on_remote_end();
}

void H2Session::on_headers(const h2::FrameHead& head, std::string_view payload) {
  if (!unpad(head, payload)) return give_up(h2::kProtocolError, "padding");
  depends_on_itself_ = false;
  if ((head.flags & h2::kHasPriority) != 0) {
    if (payload.size() < 5) return give_up(h2::kFrameSizeError);
    depends_on_itself_ = low_31_bits(payload) == static_cast<uint32_t>(head.id);
    payload.remove_prefix(5);
  }
  block_id_ = head.id;
  block_flags_ = head.flags;
  if ((head.flags & h2::kEndHeaders) != 0) return on_block(payload);
  block_.assign(payload);
}

void H2Session::on_continuation(const h2::FrameHead& head, std::string_view payload) {
  if (block_id_ == 0) return give_up(h2::kProtocolError, "unexpected CONTINUATION frame");
  if (payload.size() < kWholePart) work_in_vain(VainWork::kFrame);
  const bool fits = requests_.hold(static_cast<ssize_t>(payload.size()));
  block_held_ += payload.size();
  if (!fits || block_held_ > kMostBlock) return give_up(h2::kEnhanceYourCalm, "headers too long");
  block_.append(payload);
  if ((head.flags & h2::kEndHeaders) == 0) return;
  requests_.hold(-static_cast<ssize_t>(std::exchange(block_held_, 0)));
  on_block(std::exchange(block_, {}));
}

// A header block is whole. It is decoded whatever comes of it, for the sake of the next ones.
void H2Session::on_block(std::string_view block) {
  const int32_t id = std::exchange(block_id_, 0);
  head_.reset();
  const auto trace = shared().options.trace_header;
  const auto add = [this, trace](std::string_view name, std::string_view value) {
    head_.add(name, value);
    if (trace != nullptr && !head_.too_large()) trace(name, value);
  };
  if (!fields_.decode(block, add)) return give_up(h2::kCompressionError);
  on_head(id, (block_flags_ & h2::kEndStream) != 0);
  // A peer that sent long ones once does not hold their room for ever.
  if (head_.bytes() > kUsualHead) head_ = {};
}

void H2Session::on_head(int32_t id, bool ends) {
  // A byte or two can name a long header in the table.
  if (head_.bytes() > kUsualHead) work_in_vain(static_cast<int64_t>(head_.bytes() >> 8));
  if (H2Stream* stream = find(id)) return on_trailers(*stream, ends);
  // Trailers that were on their way when we ended the stream.
  if (!is_idle(id) && ends && !head_.has_pseudo()) return work_in_vain(VainWork::kFrame);
  if (id == last_id_) return give_up(h2::kStreamClosed, "headers on a closed stream");
  if (!is_idle(id) || (id & 1) == 0) return give_up(h2::kProtocolError, "invalid stream ID");
  last_id_ = id;
  if (depends_on_itself_ || (!head_.too_large() && !head_.well_formed()))
    return fail_stream(id, h2::kProtocolError);
  if (last_goaway_ || streams_.size() >= max_streams())
    return writer_.control(h2::kRstStream, id, h2::kRefusedStream);
  on_request(id);
  H2Stream& stream = *find(id);
  stream.announced_body_ = head_.content_length;
  if (ends) on_remote_end(stream);
}

// Trailers of requests mean nothing in gRPC.
void H2Session::on_trailers(H2Stream& stream, bool ends) {
  if (stream.remote_ended_) return fail_stream(stream.id, h2::kStreamClosed);
  if (!ends || depends_on_itself_ || head_.has_pseudo())
    return fail_stream(stream.id, h2::kProtocolError);
  on_remote_end(stream);
}

void H2Session::on_settings(bool ack, std::string_view payload) {
  if (ack || payload.size() % kSettingBytes != 0) return give_up(h2::kFrameSizeError);
  if (payload.size() > kMostSettings * kSettingBytes)
    return give_up(h2::kEnhanceYourCalm, "too_many_settings");
  settled_ = true;
  connection_.established();
  int64_t window = first_window_;
  for (; !payload.empty() && !broken_; payload.remove_prefix(kSettingBytes)) {
    const uint32_t value = base::load_be32(payload.data() + 2);
    const int setting = static_cast<uint8_t>(payload[0]) << 8 | static_cast<uint8_t>(payload[1]);
    if (setting == h2::kHeaderTableSize) writer_.limit_table(value);
    if (setting == h2::kEnablePush && value > 1) give_up(h2::kProtocolError, "ENABLE_PUSH");
    if (setting == h2::kMaxFrameSize && (value < h2::kPayloadBytes || value >= 1 << 24))
      give_up(h2::kProtocolError, "MAX_FRAME_SIZE");
    if (setting != h2::kInitialWindowSize) continue;
    if (value > h2::kLargestWindow) give_up(h2::kFlowControlError, "INITIAL_WINDOW_SIZE");
    window = value;
  }
  if (broken_) return;
  work_in_vain(VainWork::kReply);
  if (window != first_window_) set_first_window(window);
  writer_.control({0, h2::kSettings, h2::kAck, 0}, {});
}

// It counts for the streams that are open, too (RFC 9113 6.9.2).
void H2Session::set_first_window(int64_t window) {
  const int64_t change = window - std::exchange(first_window_, window);
  work_in_vain(static_cast<int64_t>(streams_.size()));
  for (const auto& [id, stream] : streams_) {
    stream->send_window += change;
    if (stream->send_window > h2::kLargestWindow) return give_up(h2::kFlowControlError);
    if (change > 0) queue(*stream);
  }
}

void H2Session::on_window_update(const h2::FrameHead& head, std::string_view payload) {
  if (payload.size() != 4) return give_up(h2::kFrameSizeError);
  const uint32_t more = low_31_bits(payload);
  if (head.id == 0) {
    if (more == 0) return give_up(h2::kProtocolError, "WINDOW_UPDATE with increment 0");
    if (!writer_.widen(more)) give_up(h2::kFlowControlError);
    return;  // produce() comes after every read
  }
  H2Stream* stream = find(head.id);
  if (stream == nullptr) {
    if (is_idle(head.id)) give_up(h2::kProtocolError, "no such stream");
    return;
  }
  if (more == 0) return fail_stream(head.id, h2::kProtocolError);
  const bool was_closed = stream->send_window <= 0;
  stream->send_window += more;
  if (stream->send_window > h2::kLargestWindow) return fail_stream(head.id, h2::kFlowControlError);
  if (was_closed) queue(*stream);
}

void H2Session::fail_stream(int32_t id, h2::ErrorCode code) {
  if (is_idle(id)) return give_up(code);  // there is nothing to reset yet
  work_in_vain(VainWork::kCall);
  writer_.control(h2::kRstStream, id, code);
  close(id);
}

void H2Session::give_up(h2::ErrorCode code, std::string_view reason) {
  if (std::exchange(broken_, true)) return;
  send_goaway(last_id_, code, reason);
}

}  // namespace keelson::transport
