// One end of a streamed HTTP exchange, between those who send and receive and the session that
// carries it: HTTP/1.1 or HTTP/2, a server's or a client's.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/http_stream.h"
#include "shim/transport/http/body_queue.h"
#include "shim/transport/io/inbox.h"
#include "shim/transport/io/timer_wheel.h"

namespace keelson::transport {

class IoLoop;

// What senders do collects under a mutex and travels through the loop's inbox, even from the io
// thread itself: so a receiver may call everything from everywhere, and no session is at work when
// it has its effect. May outlive the loop.
class HttpStream final : public base::HttpAnswer,
                         public InboxItem,
                         public std::enable_shared_from_this<HttpStream> {
 public:
  static constexpr size_t kHighWater = 1 << 20, kLowWater = 64 << 10;  // api/base/http_stream.h

  // Who takes the exchange over the wire. Told on the io thread, while no session is at work.
  class Carrier {
   public:
    virtual void on_output() = 0;   // there is something to write
    virtual void on_read_on() = 0;  // the receiver takes more
    // It is to end the exchange, by end(), and to let the peer know.
    virtual void on_give_up(std::string_view error) = 0;

   protected:
    ~Carrier() = default;
  };

  explicit HttpStream(IoLoop& loop);

  void respond(base::HttpResponse head) override;
  void set_patience(base::HttpPatience patience) override;
  void use_chunk_per_piece() override { chunk_per_piece_ = true; }
  bool poll_writable() override;
  void send(base::Payload piece) override;
  void finish() override;
  void cancel() override;
  void read_on() override;
  size_t queued_bytes() const override { return queued_.load(std::memory_order_relaxed); }
  void deliver() override;
  bool only_sends() const override { return head_ && carrier_ != nullptr && !ended_; }

  // Before the carrier, or on its thread.
  void set_receiver(std::unique_ptr<base::HttpReceiver> receiver);
  // For one that never had a carrier and has no loop any more: tells the receiver here and now.
  void abandon(std::string_view error);

  // All below is the io thread's. What was queued before there is a carrier is told at once.
  void set_carrier(Carrier& carrier);

  // What the peer says. While paused() nothing may be handed in but the end of the body.
  void on_head(base::HttpResponse head);
  void on_data(std::string_view piece);
  void on_whole();
  void on_drain() { receiver_->on_drain(); }
  bool on_stop() { return receiver_->on_stop(); }
  bool paused() const { return paused_; }
  // The peer is to say something from now on: its patience counts.
  void await();
  // The exchange is over; `error` as in HttpReceiver::on_end(), which comes later. The carrier is
  // not called any more.
  void end(std::string_view error);

  // The answer has no body, whatever is sent: it is one to a HEAD request.
  void leave_out_body() { bodiless_ = true; }
  bool has_body() const { return !bodiless_; }
  // What there is to write: a server's head, then bytes, then, if finished(), the end.
  std::optional<base::HttpResponse>& head() { return head_; }
  const BodyQueue& body() const { return body_; }
  bool finished() const { return finished_; }
  void write(size_t count, Gather& out);
  bool chunk_per_piece() const { return chunk_per_piece_; }

 private:
  // What senders have asked for since the last delivery.
  struct Asked {
    std::optional<base::HttpResponse> head;
    std::vector<base::Payload> pieces;
    std::optional<base::HttpPatience> patience;
    bool finish = false, cancel = false, read_on = false;
  };

  template <class F>
  void ask(F change);
  void schedule();
  void take(Asked asked);
  void count_out(size_t bytes);
  void resume();
  void arm(Timer& timer, base::Duration limit);
  static void on_silence(void* self);
  static void on_stuck(void* self);

  IoLoop& loop_;
  const std::shared_ptr<Inbox> inbox_;
  std::atomic<size_t> queued_{0};
  std::atomic<bool> above_{false};  // the high-water mark was reached

  std::mutex mutex_;
  Asked asked_;             // guarded by mutex_
  bool scheduled_ = false;  // in the inbox; guarded by mutex_
  bool said_all_ = false;   // finish() was called; guarded by mutex_
  bool over_ = false;       // nothing is asked any more; guarded by mutex_

  // The io thread's.
  Carrier* carrier_ = nullptr;
  std::unique_ptr<base::HttpReceiver> receiver_;
  std::optional<base::HttpResponse> head_;
  BodyQueue body_;
  base::HttpPatience patience_;
  Timer silence_, stuck_;
  bool finished_ = false, cancelled_ = false, paused_ = false, awaited_ = false, bodiless_ = false;
  bool whole_ = false, whole_due_ = false, writable_due_ = false, ended_ = false;
  bool chunk_per_piece_ = false;
  std::string error_;
};

}  // namespace keelson::transport
