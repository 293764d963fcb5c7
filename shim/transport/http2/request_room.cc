#include "shim/transport/http2/request_room.h"

#include <algorithm>
#include <utility>

namespace keelson::transport {
namespace {

constexpr uint32_t kStreamWindow = h2::kFirstWindow;  // HTTP/2's default
// How soon it is asked again for room that other connections have.
constexpr base::Duration kAgain = std::chrono::milliseconds(20);
// At once, of a longer message: a window has 31 bits.
constexpr size_t kMostWanted = 1 << 30;

}  // namespace

RequestRoom::RequestRoom(Connection& connection, H2Writer& writer, const H2Streams& streams)
    : connection_(connection),
      shared_(connection.loop().shared()),
      writer_(writer),
      streams_(streams),
      again_(&RequestRoom::on_again, this) {}

void RequestRoom::open(H2Stream& stream) const {
  stream.receive_window_ = kStreamWindow;
}

void RequestRoom::close(H2Stream& stream) {
  if (stream.advanced_ > 0) take_back(stream, stream.advanced_);
}

// The connection's window follows what arrives; only streams push back.
bool RequestRoom::take(uint32_t bytes) {
  window_ -= bytes;
  if (window_ < 0) return false;
  unannounced_ += bytes;
  if (unannounced_ < kConnectionWindow / 2) return true;
  writer_.control(h2::kWindowUpdate, 0, unannounced_);
  window_ += std::exchange(unannounced_, 0);
  return true;
}

bool RequestRoom::take(H2Stream& stream, uint32_t bytes) {
  stream.receive_window_ -= bytes;
  return stream.receive_window_ >= 0;
}

bool RequestRoom::hold(ssize_t more) {
  held_ += static_cast<size_t>(more);
  const size_t all =
      shared_.held_bytes.fetch_add(static_cast<size_t>(more)) + static_cast<size_t>(more);
  return may_hold(held_, all, shared_.options.max_held_bytes);
}

void RequestRoom::consume(H2Stream& stream, size_t bytes) {
  const uint32_t made_up = std::min(stream.advanced_, static_cast<uint32_t>(bytes));
  if (made_up > 0) take_back(stream, made_up);
  stream.unannounced_ += static_cast<uint32_t>(bytes) - made_up;
  if (stream.unannounced_ < kStreamWindow / 2 || stream.remote_ended_) return;
  writer_.control(h2::kWindowUpdate, stream.id, stream.unannounced_);
  stream.receive_window_ += std::exchange(stream.unannounced_, 0);
  connection_.mark_dirty();
}

void RequestRoom::want(H2Stream& stream, size_t bytes) {
  int64_t more = static_cast<int64_t>(std::min(bytes, kMostWanted));
  if (stream.announced_body_ >= 0) more = std::min(more, stream.announced_body_ - stream.body_);
  if (more <= stream.receive_window_ || stream.wanted_ != 0) return;
  stream.wanted_ = stream.body_ + more;
  drop_closed(wanting_, streams_);
  wanting_.push_back(stream.id);
  give();
}

// In the order of asking. A message has room to its end or none beyond the first window, so those
// that have it come to their end and make room for others.
void RequestRoom::give() {
  while (!wanting_.empty()) {
    H2Stream* stream = find(streams_, wanting_.front());
    if (stream != nullptr && !stream->remote_ended_) {
      const int64_t more = stream->wanted_ - stream->body_ - stream->receive_window_;
      if (more > 0 && !advance(*stream, static_cast<uint32_t>(more))) return;
      stream->wanted_ = 0;
    }
    wanting_.pop_front();
  }
}

bool RequestRoom::advance(H2Stream& stream, uint32_t bytes) {
  if (advanced_ > 0 && advanced_ + bytes > kMostAdvanced) return false;
  const size_t others = shared_.advanced_bytes.fetch_add(bytes);
  // Half of it is for the first message of a connection: few cannot take all.
  const size_t most = shared_.options.max_held_bytes / (advanced_ > 0 ? 4 : 2);
  if (others > 0 && others + bytes > most) {
    shared_.advanced_bytes.fetch_sub(bytes);
    IoLoop& loop = connection_.loop();
    loop.timers().set(again_, loop.now() + kAgain);
    return false;
  }
  advanced_ += bytes;
  stream.advanced_ += bytes;
  stream.receive_window_ += bytes;
  writer_.control(h2::kWindowUpdate, stream.id, bytes);
  connection_.mark_dirty();
  return true;
}

void RequestRoom::take_back(H2Stream& stream, uint32_t bytes) {
  stream.advanced_ -= bytes;
  advanced_ -= bytes;
  shared_.advanced_bytes.fetch_sub(bytes);
  if (!wanting_.empty()) give();
}

void RequestRoom::on_again(void* self) {
  static_cast<RequestRoom*>(self)->give();
}

}  // namespace keelson::transport
