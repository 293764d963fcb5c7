// One HTTP/2 connection: frames to streams, streams to frames, and the bounds that keep a hostile
// peer cheap. Sources: RFC 9113, the gRPC over HTTP/2 protocol description; keep-alive rules
// as grpc-go enforces them.
#pragma once

#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "shim/transport/http2/answer_room.h"
#include "shim/transport/http2/h2_limits.h"
#include "shim/transport/http2/h2_pings.h"
#include "shim/transport/http2/h2_streams.h"
#include "shim/transport/http2/h2_writer.h"
#include "shim/transport/http2/hpack_decoder.h"
#include "shim/transport/http2/request_head.h"
#include "shim/transport/http2/request_room.h"
#include "shim/transport/io/connection.h"

namespace keelson::transport {

// The first bytes of every client of HTTP/2.
inline constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

class H2Session final : public Protocol {
 public:
  H2Session(Connection& connection, const Listener::Serves& serves);
  ~H2Session() override;

  bool on_bytes(std::string_view bytes) override;
  bool on_eof() override { return false; }
  bool wants_read() const override;
  bool produce(Gather& out) override;
  void after_flush() override;
  bool finished() const override;
  bool idle() const override { return streams_.empty(); }
  void dismiss() override { send_goaway(last_id_, h2::kNoError, {}); }
  void drain() override;
  void end_calls(const Status& status) override;
  void on_lost() override;

  // For streams.
  IoLoop& loop() { return connection_.loop(); }
  Shared& shared() { return connection_.loop().shared(); }
  // The stream has something to send: its produce() will be called.
  void queue(H2Stream& stream);
  // Calls stream.after_flush() when none of the session's work is under way.
  void defer(std::shared_ptr<H2Stream> stream) { deferred_.push_back(std::move(stream)); }
  // Of what is written just now; nullptr outside of produce().
  Gather* gather() { return writer_.gather(); }
  RequestRoom& requests() { return requests_; }
  AnswerRoom& answers() { return answers_; }
  bool draining() const { return draining_; }
  // Ends the stream at once; it is closed when this returns.
  void reset(H2Stream& stream, h2::ErrorCode code);

 private:
  static constexpr size_t kFewStreams = 1000;

  // Input, in h2_frames.cc.
  size_t take(std::string_view in);
  size_t next_size(std::string_view in) const;
  void on_frame(const h2::FrameHead& head, std::string_view payload);
  void on_stream_frame(const h2::FrameHead& head, std::string_view payload);
  void on_connection_frame(const h2::FrameHead& head, std::string_view payload);
  void on_data(const h2::FrameHead& head, std::string_view payload);
  void on_body(H2Stream& stream, const h2::FrameHead& head, std::string_view body);
  void on_headers(const h2::FrameHead& head, std::string_view payload);
  void on_continuation(const h2::FrameHead& head, std::string_view payload);
  void on_block(std::string_view block);
  void on_head(int32_t id, bool ends);
  void on_trailers(H2Stream& stream, bool ends);
  void on_settings(bool ack, std::string_view payload);
  void set_first_window(int64_t window);
  void on_window_update(const h2::FrameHead& head, std::string_view payload);
  void on_reset(int32_t id);
  void on_remote_end(H2Stream& stream);
  // An error of the peer's that costs it the stream / the connection.
  void fail_stream(int32_t id, h2::ErrorCode code);
  void give_up(h2::ErrorCode code, std::string_view reason = {});

  // Requests, in h2_request.cc.
  void on_request(int32_t id);
  void on_grpc_request(int32_t id);
  bool check_grpc_head(int32_t id, base::Duration& timeout);
  std::shared_ptr<const CallInfo> call_info(std::string& error);
  void on_http_request(int32_t id);
  void refuse(int32_t id, int http_status, Status status);

  void on_ping(std::string_view payload);
  void on_ping_ack(std::string_view payload);
  void send_goaway(int32_t last, h2::ErrorCode code, std::string_view reason);
  // Lets the peer rest when it has caused too much work for nothing.
  void work_in_vain(int64_t units);
  static void on_rested(void* self);

  uint32_t max_streams() const;
  bool is_idle(int32_t id) const { return (id & 1) == 0 || id > last_id_; }
  H2Stream* find(int32_t id) { return transport::find(streams_, id); }
  void attach(std::shared_ptr<H2Stream> stream, int32_t id);
  void close(int32_t id);
  void let_go(H2Stream& stream);
  // Who is served next: of those that waited for the connection's window, if it has room, else of
  // those queued since, from the `at`-th on.
  H2Stream* next_starved();
  H2Stream* next_ready(size_t& at);
  void step(H2Stream& stream);
  void run_deferred();
  void give_back_memory();

  Connection& connection_;
  const Listener::Serves serves_;
  HpackDecoder fields_;
  H2Writer writer_;
  H2Streams streams_;
  RequestRoom requests_;
  AnswerRoom answers_;
  H2Pings pings_;
  std::vector<int32_t> ready_;  // queued for produce(); some may be closed
  std::list<int32_t> starved_;  // have something to send when the connection's window opens
  std::vector<std::shared_ptr<H2Stream>> deferred_;

  std::string cut_;  // a frame of which the rest has not come
  bool preface_seen_ = false, settled_ = false;
  int32_t last_id_ = 0;                      // the highest of the peer's streams
  int64_t first_window_ = h2::kFirstWindow;  // of the peer's streams for us

  // A header block that is coming in; 0: none.
  int32_t block_id_ = 0;
  uint8_t block_flags_ = 0;
  bool depends_on_itself_ = false;
  std::string block_;
  size_t block_held_ = 0;  // what is held for continuations of block_
  RequestHead head_;

  std::string info_key_;
  std::shared_ptr<const CallInfo> info_;
  size_t refusals_ = 0;
  size_t head_held_ = 0;  // of the request that is being made a stream, where it is counted
  bool broken_ = false, peer_leaves_ = false;
  bool draining_ = false, last_goaway_ = false;
  VainWork vain_;
  Timer rest_;  // while it is armed the peer is not read
};

std::unique_ptr<Protocol> make_h2_session(Connection& connection, const Listener::Serves& serves);

}  // namespace keelson::transport
