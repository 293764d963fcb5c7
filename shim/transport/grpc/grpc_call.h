// A gRPC call over HTTP/2.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "shim/transport/grpc/call_timer.h"
#include "shim/transport/grpc/deframe.h"
#include "shim/transport/grpc/method_index.h"
#include "shim/transport/http2/h2_stream.h"
#include "shim/transport/http2/request_head.h"
#include "shim/transport/io/gather.h"
#include "shim/transport/io/inbox.h"
#include "shim/transport/io/timer_wheel.h"

namespace keelson::transport {

// The answers given by other threads collect in an outbox under a mutex and travel through the
// loop's inbox: one push per batch, for a plain unary call exactly one. What the io thread itself
// answers takes the direct way.
class GrpcCall final : public Call,
                       public H2Stream,
                       public InboxItem,
                       public std::enable_shared_from_this<GrpcCall> {
 public:
  static constexpr size_t kHighWater = 1 << 20, kLowWater = 64 << 10;  // service.h

  GrpcCall(const MethodEntry& entry, std::shared_ptr<const CallInfo> info);
  ~GrpcCall() override;

  // io thread: the stream is attached; opens a handler if the method has one.
  void begin(Encoding encoding, const std::string& encoding_name,
             std::optional<base::MonotonicTime> deadline);

  const Metadata& metadata() const override { return info_->metadata; }
  const Peer& peer() const override { return info_->peer; }
  std::optional<base::MonotonicTime> deadline() const override { return deadline_; }
  void add_initial_metadata(std::string name, std::string value) override;
  void add_trailing_metadata(std::string name, std::string value) override;
  void send(base::Payload message) override;
  void finish(Status status) override;
  void answer(base::Payload message) override;
  bool begin_parts(size_t size, const std::function<void()>& on_writable) override;
  size_t queued_bytes() const override { return queued_.load(std::memory_order_relaxed); }
  bool cancelled() const override { return cancelled_.load(std::memory_order_acquire); }

  void deliver() override;

  void on_data(std::string_view bytes, bool last) override;
  void on_remote_end() override;
  void on_closed() override;
  Left produce(H2Writer& out) override;
  void after_flush() override;
  void go_on() override;
  void end_call(const Status& status) override;
  bool endless() const override { return entry_.method->endless; }

 private:
  struct OutMessage {
    char prefix[5];
    base::Payload payload;
    size_t left;      // bytes not written yet, prefix included
    size_t part = 0;  // prefix, head, tail[0] ...
    size_t at = 0;    // within the part
  };

  bool here() const;
  void process(std::string_view& bytes);
  void on_message(std::string message);
  void finish_input();
  // The message of a unary call is there: its handler runs, or waits for the client to read.
  void begin_unary();
  void run_unary();
  void resume();
  // Opens the peer's window for what has been taken in, and for the rest of a long message.
  void settle();
  void hold(size_t bytes);
  void hand_over(bool from_inbox);
  void enqueue(base::Payload payload);
  void uncount(size_t bytes);  // they are no longer unread
  void complete();
  void forget_input();
  void write_head(H2Writer& out);
  void write_end(H2Writer& out);
  void write(size_t length, Gather& gather);
  bool write_part(OutMessage& message, size_t& length, Gather& gather);
  void count_handled(int code);
  static void on_deadline(void* self);
  void watch_for_stall();
  static void on_stall_timeout(void* self);

  const MethodEntry& entry_;
  const std::shared_ptr<const CallInfo> info_;
  std::optional<base::MonotonicTime> deadline_;
  base::MonotonicTime begun_;  // the turn's look at the clock
  std::atomic<size_t> queued_{0};
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> above_{false};  // the high-water mark was reached

  // Guarded by mutex_.
  std::mutex mutex_;
  absl::InlinedVector<base::Payload, 1> outbox_;
  Metadata initial_, trailing_;
  Status status_;
  bool finish_called_ = false;
  bool scheduled_ = false;  // in the inbox
  bool in_parts_ = false;   // set before the first hand_over(), which may then read it unlocked
  std::unique_ptr<StreamHandler> parts_handler_;  // until it becomes handler_

  // The io thread's.
  Timer timer_, stall_timer_;
  bool written_ = false;    // since stall_timer_ was set
  bool cut_short_ = false;  // a response in parts has failed, and stall_timer_ resets the stream
  Deframer deframer_;
  std::unique_ptr<StreamHandler> handler_;
  std::string request_;  // of a unary method, until it runs
  std::string backlog_;  // came while the handler paused; from backlog_at_ on it is unread
  size_t backlog_at_ = 0;
  absl::InlinedVector<OutMessage, 1> out_;
  size_t out_at_ = 0, out_bytes_ = 0;
  size_t list_bytes_ = 0;  // the part of out_bytes_ that counts as a list's
  size_t held_ = 0, unconsumed_ = 0;
  bool input_over_ = false;  // what still comes is not looked at
  bool have_request_ = false, remote_ended_ = false, paused_ = false;
  bool begun_unary_ = false;
  // See UnreadAnswers.
  bool may_list_ = false, counted_list_ = false;
  bool done_ = false, counted_ = false;
  bool writable_due_ = false, ended_ = false;
  CallTimer call_timer_;
};

}  // namespace keelson::transport
