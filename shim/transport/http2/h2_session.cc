#include "shim/transport/http2/h2_session.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"

namespace keelson::transport {
namespace {

constexpr std::string_view kGoawayPing = "goaway..";

void append_setting(std::string& out, uint16_t setting, uint32_t value) {
  char entry[6] = {0, static_cast<char>(setting)};
  base::store_be32(entry + 2, value);
  out.append(entry, sizeof entry);
}

}  // namespace

std::unique_ptr<Protocol> make_h2_session(Connection& connection, const Listener::Serves& serves) {
  return std::make_unique<H2Session>(connection, serves);
}

H2Session::H2Session(Connection& connection, const Listener::Serves& serves)
    : connection_(connection),
      serves_(serves),
      requests_(connection, writer_, streams_),
      answers_(connection, streams_),
      pings_(connection, writer_),
      rest_(&H2Session::on_rested, this) {
  std::string settings;
  append_setting(settings, h2::kMaxConcurrentStreams, max_streams());
  append_setting(settings, h2::kMaxHeaderListSize, RequestHead::kMaxBytes);
  writer_.control({0, h2::kSettings, 0, 0}, settings);
  writer_.control(h2::kWindowUpdate, 0, RequestRoom::kConnectionWindow - h2::kFirstWindow);
}

H2Session::~H2Session() {
  KEELSON_CHECK(streams_.empty(), "a session ends after its streams");
  loop().timers().cancel(rest_);
}

uint32_t H2Session::max_streams() const {
  return std::min(connection_.loop().shared().options.max_concurrent_streams, kMostStreams);
}

bool H2Session::wants_read() const {
  return refusals_ < kMostRefusals && writer_.waiting() < kMostWaitingBytes && !rest_.armed();
}

bool H2Session::produce(Gather& out) {
  writer_.begin(out);
  size_t at = 0;
  while (!out.full()) {
    H2Stream* stream = next_starved();
    if (stream == nullptr) stream = next_ready(at);
    if (stream == nullptr) break;
    step(*stream);
  }
  ready_.erase(ready_.begin(), ready_.begin() + static_cast<std::ptrdiff_t>(at));
  if (streams_.empty() && streams_.capacity() > kFewStreams) give_back_memory();
  pings_.append_probe_ack(out);
  if (writer_.end()) pings_.on_sent();
  return true;
}

// They take turns: who uses up the window goes to the end.
H2Stream* H2Session::next_starved() {
  while (writer_.has_room() && !starved_.empty()) {
    H2Stream* stream = find(starved_.front());
    starved_.pop_front();
    if (stream == nullptr) continue;
    stream->starved_ = false;
    return stream;
  }
  return nullptr;
}

H2Stream* H2Session::next_ready(size_t& at) {
  while (at < ready_.size()) {
    H2Stream* stream = find(ready_[at++]);
    if (stream == nullptr) continue;
    stream->queued_ = false;
    return stream;
  }
  return nullptr;
}

// What many streams at once have left behind.
void H2Session::give_back_memory() {
  streams_ = {};
  ready_ = {};
  starved_ = {};
}

void H2Session::step(H2Stream& stream) {
  switch (stream.produce(writer_)) {
    case H2Stream::Left::kNothing:
      return;
    case H2Stream::Left::kMore:
      return queue(stream);
    case H2Stream::Left::kNoRoom:
      // Where it is the stream's own window, its WINDOW_UPDATE queues it.
      if (writer_.has_room() || std::exchange(stream.starved_, true)) return;
      drop_closed(starved_, streams_);
      return starved_.push_back(stream.id);
    case H2Stream::Left::kEnded:
      // Answered before the request was whole: the rest is not wanted (RFC 9113 8.1).
      if (!stream.remote_ended_) return reset(stream, h2::kNoError);
      return close(stream.id);
  }
}

void H2Session::queue(H2Stream& stream) {
  if (std::exchange(stream.queued_, true)) return;
  if (gather() == nullptr) drop_closed(ready_, streams_);  // else produce() has its place in it
  ready_.push_back(stream.id);
  connection_.mark_dirty();
}

void H2Session::after_flush() {
  if (!deferred_.empty()) run_deferred();
  answers_.after_flush();
}

void H2Session::run_deferred() {
  std::vector<std::shared_ptr<H2Stream>> batch;
  batch.swap(deferred_);
  for (const std::shared_ptr<H2Stream>& stream : batch) stream->after_flush();
}

bool H2Session::finished() const {
  return (last_goaway_ || peer_leaves_) && streams_.empty() && writer_.waiting() == 0;
}

void H2Session::end_calls(const Status& status) {
  for (const auto& [id, stream] : streams_) stream->end_call(status);
}

void H2Session::on_lost() {
  requests_.stop();
  pings_.stop();
  loop().timers().cancel(rest_);
  if (block_held_ > 0) requests_.hold(-static_cast<ssize_t>(std::exchange(block_held_, 0)));
  // One by one from the front would look past all that are gone, each time.
  for (const auto& [id, stream] : std::exchange(streams_, {})) let_go(*stream);
  while (!deferred_.empty()) run_deferred();
}

void H2Session::attach(std::shared_ptr<H2Stream> stream, int32_t id) {
  stream->session = this;
  stream->id = id;
  stream->send_window = first_window_;
  requests_.open(*stream);
  stream->head_held_ = std::exchange(head_held_, 0);
  streams_.emplace(id, std::move(stream));
}

void H2Session::close(int32_t id) {
  const auto at = streams_.find(id);
  if (at == streams_.end()) return;
  const std::shared_ptr<H2Stream> stream = std::move(at->second);
  streams_.erase(at);
  let_go(*stream);
}

void H2Session::let_go(H2Stream& stream) {
  stream.on_closed();
  requests_.close(stream);
  if (stream.head_held_ > 0) requests_.hold(-static_cast<ssize_t>(stream.head_held_));
  stream.session = nullptr;
}

void H2Session::reset(H2Stream& stream, h2::ErrorCode code) {
  const int32_t id = stream.id;
  writer_.control(h2::kRstStream, id, code);
  close(id);
  connection_.mark_dirty();
}

void H2Session::on_ping(std::string_view payload) {
  if (!pings_.expects_probe()) work_in_vain(VainWork::kReply);
  if (!pings_.on_ping(payload, !streams_.empty())) give_up(h2::kEnhanceYourCalm, "too_many_pings");
}

void H2Session::on_ping_ack(std::string_view payload) {
  pings_.on_ack(payload);
  if (!draining_ || payload != kGoawayPing || std::exchange(last_goaway_, true)) return;
  send_goaway(last_id_, h2::kNoError, {});
}

// The first word of a graceful end, before the round trip.
void H2Session::drain() {
  if (std::exchange(draining_, true)) return;
  // Streams on their way may still come; after a round trip the last GOAWAY names the last one.
  send_goaway(INT32_MAX, h2::kNoError, {});
  writer_.control({0, h2::kPing, 0, 0}, kGoawayPing);
  for (const auto& [id, stream] : streams_) {
    stream->on_drain();
    if (stream->endless()) stream->end_call(server_stopped());
  }
}

void H2Session::send_goaway(int32_t last, h2::ErrorCode code, std::string_view reason) {
  std::string payload(8, '\0');
  base::store_be32(payload.data(), static_cast<uint32_t>(last));
  base::store_be32(payload.data() + 4, code);
  writer_.control({0, h2::kGoaway, 0, 0}, payload.append(reason));
}

void H2Session::work_in_vain(int64_t units) {
  const base::Duration rest = vain_.add(loop().now(), units);
  if (rest.count() > 0) loop().timers().set(rest_, loop().now() + rest);
}

// The connection looks after each write whether it is to be read on.
void H2Session::on_rested(void* self) {
  static_cast<H2Session*>(self)->connection_.mark_dirty();
}

}  // namespace keelson::transport
