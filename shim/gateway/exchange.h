// One gateway request: passes the client's JSON to a method and its responses back, each at the
// pace of the receiving side.
#pragma once

#include <google/protobuf/descriptor.h>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/base/http_stream.h"
#include "shim/gateway/framing.h"
#include "shim/gateway/gateway_call.h"
#include "shim/gateway/json_printer.h"
#include "shim/gateway/json_splitter.h"
#include "shim/gateway/parse_job.h"
#include "shim/gateway/reservation.h"
#include "shim/transport/grpc/call_timer.h"
#include "shim/transport/grpc/method_index.h"
#include "shim/transport/io/io_loop.h"

namespace keelson::gateway {

// Shared by all exchanges of a gateway.
struct Usage {
  std::atomic<size_t> calls{0};
  std::atomic<size_t> unread_bytes{0};  // of large unary responses
};

// The method behind a route. It outlives its exchanges, as does everything that it refers to.
struct Target {
  const google::protobuf::MethodDescriptor& rpc;
  const transport::MethodEntry& entry;
  const transport::MethodIndex& methods;
  Usage& usage;
  base::Executor& parsers;  // for large requests
};

struct Client {
  std::shared_ptr<base::HttpAnswer> http;
  std::unique_ptr<Framing> framing;
  bool websocket;
};

// Lives on the thread of `loop`, whose server options give the limits.
class Exchange final : public base::HttpReceiver {
 public:
  Exchange(transport::IoLoop& loop, const Target& target, CallHead head, Client client);

  bool on_data(std::string_view piece) override;
  void on_whole() override;
  void on_writable() override;
  void on_drain() override;
  bool on_stop() override;
  void on_end(std::string_view error) override;

 private:
  const transport::Method& method() const { return *target_.entry.method; }
  const transport::ServerOptions& options() const { return loop_.shared().options; }
  void admit();
  void on_deadline();
  void start_call();
  // Makes all progress that is possible now.
  void pump();

  bool wants_input();
  void resume_input();
  void read_requests();
  void on_json(std::string json);
  void on_parsed(absl::StatusOr<std::string> message);
  void on_malformed(const absl::Status& error);
  void end_input();
  void dispatch(std::string message);
  // Ends the call after the responses that are queued.
  void fail(transport::Status status);

  void write_responses();
  bool begin_response();
  void finish(const transport::Status& status);
  // Breaks the response off, so that the client does not take it for complete.
  void abort(int code);
  void end_call(int code);

  transport::IoLoop& loop_;
  const Target& target_;
  const Client client_;
  const std::shared_ptr<GatewayCall> call_;
  std::unique_ptr<transport::StreamHandler> handler_;
  transport::Timer admission_timer_, deadline_timer_;
  transport::CallTimer slow_call_timer_;
  Reservation call_slot_, request_bytes_, response_bytes_;
  std::optional<base::MonotonicTime> started_;  // when the method was called

  JsonSplitter splitter_;
  std::string input_;                // not yet given to the splitter
  std::string request_;              // of a method that takes only one, until the body ends
  std::optional<ParseJob> parsing_;  // later input waits for it
  bool has_request_ = false, body_ended_ = false, input_closed_ = false;
  bool handler_paused_ = false, transport_paused_ = false;

  std::optional<JsonPrinter> printer_;  // of the response that is being sent
  std::string output_;                  // its next piece
};

}  // namespace keelson::gateway
