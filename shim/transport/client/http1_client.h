// A connection to another server that speaks HTTP/1.1: requests one after another.
#pragma once

#include <memory>
#include <string>

#include "api/base/http_client.h"
#include "shim/transport/http/http_stream.h"
#include "shim/transport/http1/http1_parser.h"
#include "shim/transport/io/connection.h"

namespace keelson::transport {

class ClientPool;
class Dial;

class Http1Client final : public Protocol, public HttpStream::Carrier {
 public:
  // `dial` waits for the connection.
  Http1Client(Connection& connection, std::shared_ptr<Dial> dial);
  ~Http1Client() override;

  // Carries one exchange; none is under way.
  void carry(const base::HttpAsk& ask, size_t body_bytes, std::shared_ptr<HttpStream> stream);
  void close() { connection_.close(); }
  // Waits for another exchange, so long at most.
  void rest(base::Duration most);

  void on_ready() override;
  bool on_bytes(std::string_view bytes) override;
  bool on_eof() override;
  bool wants_read() const override;
  bool produce(Gather& out) override;
  void after_flush() override {}
  bool finished() const override { return last_ && stream_ == nullptr && dial_ == nullptr; }
  bool idle() const override { return stream_ == nullptr && dial_ == nullptr; }
  void drain() override;
  void end_calls(const Status& status) override;
  void on_lost() override;

  void on_output() override { connection_.mark_dirty(); }
  void on_read_on() override;
  void on_give_up(std::string_view error) override;

 private:
  void advance(std::string_view bytes = {});
  void on_body_end();
  void finish();
  void fail(std::string_view error);
  // No request after the present one.
  void retire();
  static void on_rested(void* self);

  Connection& connection_;
  std::shared_ptr<Dial> dial_;  // until the connection stands
  const std::shared_ptr<ClientPool> pool_;
  const std::string key_;  // in the pool
  std::shared_ptr<HttpStream> stream_;
  Http1Answer answer_;
  std::string head_;  // of the request, not sent
  std::string in_;    // received, not parsed
  bool chunked_ = false, request_out_ = false, whole_ = false;
  bool ended_ = false;  // the other side sends no more
  bool last_ = false;   // no request after this one
  Timer rest_;
};

}  // namespace keelson::transport
