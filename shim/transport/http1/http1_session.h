// One HTTP/1.1 connection: requests one after another, pipelined ones wait.
#pragma once

#include <memory>
#include <string>

#include "shim/transport/http/http_exchange.h"
#include "shim/transport/http/http_stream.h"
#include "shim/transport/http1/http1_parser.h"
#include "shim/transport/io/connection.h"

namespace keelson::transport {

class Http1Session final : public Protocol, public HttpStream::Carrier {
 public:
  Http1Session(Connection& connection, const Listener::Serves& serves);
  ~Http1Session() override;

  bool on_bytes(std::string_view bytes) override;
  bool on_eof() override;
  bool wants_read() const override;
  bool produce(Gather& out) override;
  void after_flush() override;
  bool finished() const override { return last_ && !busy_ && head_.empty(); }
  bool idle() const override { return !busy_ && head_.empty() && in_.empty(); }
  void drain() override;
  void end_calls(const Status& status) override;
  void on_lost() override;

  void on_output() override { connection_.mark_dirty(); }
  void on_read_on() override;
  void on_give_up(std::string_view error) override;

 private:
  // Parses what has been received until a request runs or more is needed.
  void advance();
  void on_request();
  void answer(HttpResponse response);
  // Writes a head into head_, but for what tells the body's length.
  void begin_head(HttpResponse& response);
  void end_head();
  void refuse(int status, std::string text);
  bool hold(size_t bytes);
  void arm_timer();
  static void on_timeout(void* self);

  // Requests that are taken in pieces, in http1_streaming.cc. False: this one is not.
  bool begin_stream(bool whole);
  void feed_stream();
  void write_stream(Gather& out);
  void write_stream_head(Gather& out);
  void end_stream(std::string_view error);
  // Of the peer's doing, or the server's: an answer that has not begun is this one.
  void fail_stream(int status, const std::string& text);

  Connection& connection_;
  const bool serves_http_;
  Http1Parser parser_;
  std::shared_ptr<HttpExchange> exchange_;
  std::string in_;           // received, not parsed
  std::string head_, body_;  // of the answer, not sent
  size_t body_at_ = 0;
  bool busy_ = false;   // a request is with the handler
  bool last_ = false;   // no request after this one
  bool ended_ = false;  // the peer sends no more
  size_t held_ = 0;     // bytes of the request's body, as accounted for
  bool continue_due_ = false, is_head_request_ = false;
  Timer timer_;

  std::shared_ptr<HttpStream> stream_;  // busy_ while there is one
  bool request_in_ = false, head_out_ = false;
  bool chunked_ = false;   // the answer
  bool upgraded_ = false;  // after status 101, the stream carries raw bytes
};

std::unique_ptr<Protocol> make_http1_session(Connection& connection,
                                             const Listener::Serves& serves);

}  // namespace keelson::transport
