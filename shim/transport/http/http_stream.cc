#include "shim/transport/http/http_stream.h"

#include <utility>

#include "shim/transport/http/http_exchange.h"
#include "shim/transport/io/io_loop.h"

namespace keelson::transport {

HttpStream::HttpStream(IoLoop& loop)
    : loop_(loop),
      inbox_(loop.inbox()),
      silence_(&HttpStream::on_silence, this),
      stuck_(&HttpStream::on_stuck, this) {}

template <class F>
void HttpStream::ask(F change) {
  {
    std::lock_guard lock(mutex_);
    if (over_) return;
    change(asked_);
    if (std::exchange(scheduled_, true)) return;
  }
  inbox_->push(shared_from_this());
}

void HttpStream::schedule() {
  {
    std::lock_guard lock(mutex_);
    if (std::exchange(scheduled_, true)) return;
  }
  inbox_->push(shared_from_this());
}

void HttpStream::respond(HttpResponse head) {
  base::Payload first(std::exchange(head.body, {}));
  ask([&](Asked& asked) { asked.head = std::move(head); });
  if (!first.head.empty()) send(std::move(first));
}

void HttpStream::set_patience(base::HttpPatience patience) {
  ask([&](Asked& asked) { asked.patience = patience; });
}

bool HttpStream::poll_writable() {
  if (queued_bytes() <= kLowWater) return true;
  above_.store(true, std::memory_order_relaxed);
  return false;
}

void HttpStream::send(base::Payload piece) {
  ask([&](Asked& asked) {
    if (said_all_) return;
    const size_t size = piece.size();
    if (queued_.fetch_add(size, std::memory_order_relaxed) + size >= kHighWater)
      above_.store(true, std::memory_order_relaxed);
    asked.pieces.push_back(std::move(piece));
  });
}

void HttpStream::finish() {
  ask([this](Asked& asked) { asked.finish = said_all_ = true; });
}

void HttpStream::cancel() {
  ask([](Asked& asked) { asked.cancel = true; });
}

void HttpStream::read_on() {
  ask([](Asked& asked) { asked.read_on = true; });
}

void HttpStream::deliver() {
  Asked asked;
  {
    std::lock_guard lock(mutex_);
    asked = std::exchange(asked_, {});
    scheduled_ = false;
  }
  if (!ended_) take(std::move(asked));
  if (!ended_ || receiver_ == nullptr) return;
  body_ = {};
  std::exchange(receiver_, nullptr)->on_end(error_);
}

void HttpStream::take(Asked asked) {
  const bool output = asked.head || !asked.pieces.empty() || asked.finish;
  if (asked.head && !head_) {
    head_ = std::move(asked.head);
    bodiless_ = bodiless_ || (has_no_body(head_->status) && head_->status != 101);
  }
  for (base::Payload& piece : asked.pieces) {
    if (bodiless_)
      count_out(piece.size());
    else
      body_.add(std::move(piece));
  }
  finished_ = finished_ || asked.finish;
  cancelled_ = cancelled_ || asked.cancel;
  if (asked.patience) {
    patience_ = *asked.patience;
    if (awaited_) await();
  }
  if (carrier_ == nullptr) return;
  if (cancelled_) return carrier_->on_give_up("cancelled");
  if (body_.size() > 0 && (asked.patience || !stuck_.armed())) arm(stuck_, patience_.write);
  if (output) carrier_->on_output();
  if (asked.read_on && paused_ && !ended_) resume();
  if (!std::exchange(writable_due_, false) || ended_) return;
  receiver_->on_writable();
  // Another thread may have filled the queue just when write() found it empty.
  if (queued_bytes() > kLowWater) above_.store(true, std::memory_order_relaxed);
}

void HttpStream::resume() {
  paused_ = false;
  if (std::exchange(whole_due_, false)) receiver_->on_whole();
  if (awaited_) await();
  carrier_->on_read_on();
}

void HttpStream::set_receiver(std::unique_ptr<base::HttpReceiver> receiver) {
  receiver_ = std::move(receiver);
}

void HttpStream::set_carrier(Carrier& carrier) {
  carrier_ = &carrier;
  if (cancelled_) return carrier.on_give_up("cancelled");
  if (body_.size() == 0 && !finished_ && !head_) return;
  if (body_.size() > 0) arm(stuck_, patience_.write);
  carrier.on_output();
}

void HttpStream::on_head(HttpResponse head) {
  receiver_->on_head(std::move(head));
  if (awaited_) await();
}

void HttpStream::on_data(std::string_view piece) {
  paused_ = !receiver_->on_data(piece);
  if (awaited_) await();
}

void HttpStream::on_whole() {
  whole_ = true;
  loop_.timers().cancel(silence_);
  whole_due_ = paused_;
  if (!paused_) receiver_->on_whole();
}

void HttpStream::await() {
  awaited_ = true;
  arm(silence_, paused_ || whole_ ? base::Duration(0) : patience_.read);
}

void HttpStream::arm(Timer& timer, base::Duration limit) {
  if (limit.count() > 0)
    loop_.timers().set(timer, loop_.now() + limit);
  else
    loop_.timers().cancel(timer);
}

void HttpStream::on_silence(void* self) {
  static_cast<HttpStream*>(self)->carrier_->on_give_up("read timed out");
}

void HttpStream::on_stuck(void* self) {
  static_cast<HttpStream*>(self)->carrier_->on_give_up("write timed out");
}

void HttpStream::end(std::string_view error) {
  if (std::exchange(ended_, true)) return;
  error_ = error;
  carrier_ = nullptr;
  loop_.timers().cancel(silence_);
  loop_.timers().cancel(stuck_);
  {
    std::lock_guard lock(mutex_);
    over_ = true;
  }
  // What is queued may be part of the present write and goes with the delivery.
  schedule();
}

void HttpStream::abandon(std::string_view error) {
  end(error);
  deliver();
}

void HttpStream::write(size_t count, Gather& out) {
  body_.write(count, out);
  arm(stuck_, body_.size() > 0 ? patience_.write : base::Duration(0));
  count_out(count);
}

void HttpStream::count_out(size_t bytes) {
  const size_t queued = queued_.fetch_sub(bytes, std::memory_order_relaxed) - bytes;
  if (queued > kLowWater || !above_.exchange(false, std::memory_order_relaxed)) return;
  writable_due_ = true;
  schedule();
}

}  // namespace keelson::transport
