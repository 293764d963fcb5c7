#include "shim/transport/grpc/grpc_call.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/seconds.h"
#include "shim/transport/grpc/grpc_wire.h"
#include "shim/transport/http2/h2_session.h"

namespace keelson::transport {

namespace {

// The largest message that etcd sends.
constexpr size_t kMostSent = INT32_MAX;

// In grpc-go's words, which differ for what the message's prefix of 32 bits could not tell.
std::string too_large(size_t size) {
  if (size > UINT32_MAX) return "grpc: message too large (" + std::to_string(size) + " bytes)";
  return "grpc: trying to send message larger than max (" + std::to_string(size) + " vs. " +
         std::to_string(kMostSent) + ")";
}

class PartsHandler final : public StreamHandler {
 public:
  explicit PartsHandler(std::function<void()> on_writable) : on_writable_(std::move(on_writable)) {}
  void on_message(std::string) override {}
  void on_half_close() override {}
  void on_writable() override { on_writable_(); }
  void on_end() override {}

 private:
  const std::function<void()> on_writable_;
};

}  // namespace

GrpcCall::GrpcCall(const MethodEntry& entry, std::shared_ptr<const CallInfo> info)
    : entry_(entry),
      info_(std::move(info)),
      timer_(&GrpcCall::on_deadline, this),
      stall_timer_(&GrpcCall::on_stall_timeout, this) {}

GrpcCall::~GrpcCall() = default;

void GrpcCall::begin(Encoding encoding, const std::string& encoding_name,
                     std::optional<base::MonotonicTime> deadline) {
  entry_.started->add();
  begun_ = session->loop().now();
  deframer_.configure(encoding, encoding_name, session->shared().options.max_message_bytes);
  deadline_ = deadline;
  if (deadline_) session->loop().timers().set(timer_, *deadline_);
  if (!entry_.method->open) return;
  // What comes for a handler that has to wait is kept as for one that pauses.
  paused_ = session->answers().crowded() && !session->answers().admit(*this, false);
  if (!paused_) handler_ = entry_.method->open(shared_from_this());
}

void GrpcCall::go_on() {
  if (done_) return;
  if (!entry_.method->open) return run_unary();
  handler_ = entry_.method->open(shared_from_this());
  resume();
}

bool GrpcCall::here() const {
  const IoLoop* loop = IoLoop::current();
  return loop != nullptr && const_cast<IoLoop*>(loop)->inbox() == info_->inbox;
}

void GrpcCall::add_initial_metadata(std::string name, std::string value) {
  std::lock_guard lock(mutex_);
  if (!finish_called_) initial_.emplace_back(std::move(name), std::move(value));
}

void GrpcCall::add_trailing_metadata(std::string name, std::string value) {
  std::lock_guard lock(mutex_);
  if (!finish_called_) trailing_.emplace_back(std::move(name), std::move(value));
}

void GrpcCall::send(base::Payload message) {
  if (cancelled()) return;
  const size_t size = message.size();
  if (size > kMostSent) return finish({kResourceExhausted, too_large(size)});
  bool push = false, direct = false;
  {
    std::lock_guard lock(mutex_);
    if (finish_called_) return;
    // The sender's own view decides, for by that view it stops and waits for on_writable().
    if (queued_.fetch_add(size, std::memory_order_relaxed) + size >= kHighWater)
      above_.store(true, std::memory_order_relaxed);
    outbox_.push_back(std::move(message));
    // A plain unary answer travels with its status.
    if ((entry_.plain_unary && !in_parts_) || scheduled_) return;
    direct = here();
    push = !direct;
    scheduled_ = push;
  }
  if (direct) return hand_over(false);
  if (push) info_->inbox->push(shared_from_this());
}

void GrpcCall::finish(Status status) {
  {
    std::lock_guard lock(mutex_);
    if (finish_called_) return;
    finish_called_ = true;
    status_ = std::move(status);
    if (scheduled_) return;
    if (!here()) scheduled_ = true;
  }
  if (here()) return hand_over(false);
  info_->inbox->push(shared_from_this());
}

void GrpcCall::answer(base::Payload message) {
  const size_t size = message.size();
  if (!entry_.plain_unary || size > kMostSent) return Call::answer(std::move(message));
  if (cancelled()) return;
  const bool direct = here();
  {
    std::lock_guard lock(mutex_);
    if (std::exchange(finish_called_, true)) return;
    queued_.fetch_add(size, std::memory_order_relaxed);
    scheduled_ = !direct;
    if (!direct) outbox_.push_back(std::move(message));
  }
  if (!direct) return info_->inbox->push(shared_from_this());
  if (session == nullptr || done_) return;
  enqueue(std::move(message));  // NOLINT(bugprone-use-after-move): moved above only if not direct
  complete();
}

bool GrpcCall::begin_parts(size_t size, const std::function<void()>& on_writable) {
  if (!entry_.plain_unary || size > kMostSent) return false;
  std::string prefix(sizeof OutMessage::prefix, '\0');
  base::store_be32(prefix.data() + 1, static_cast<uint32_t>(size));
  {
    std::lock_guard lock(mutex_);
    if (finish_called_) return false;
    KEELSON_CHECK(outbox_.empty() && !scheduled_, "the parts are the whole response");
    in_parts_ = scheduled_ = true;
    parts_handler_ = std::make_unique<PartsHandler>(on_writable);
    queued_.fetch_add(prefix.size(), std::memory_order_relaxed);
    outbox_.emplace_back(std::move(prefix));
  }
  info_->inbox->push(shared_from_this());
  return true;
}

void GrpcCall::deliver() {
  hand_over(true);
}

// `from_inbox`: it has just left it. Otherwise another thread may have queued it meanwhile.
void GrpcCall::hand_over(bool from_inbox) {
  absl::InlinedVector<base::Payload, 1> outbox;
  std::unique_ptr<StreamHandler> parts_handler;
  bool finished;
  {
    std::lock_guard lock(mutex_);
    outbox.swap(outbox_);
    parts_handler = std::move(parts_handler_);
    if (from_inbox) scheduled_ = false;
    finished = finish_called_;
  }
  if (session == nullptr || done_) return;  // nobody is there any more
  if (parts_handler != nullptr) {
    handler_ = std::move(parts_handler);
    entry_.sent->add();
  }
  // After half a message, a client would disregard the status. A handler may be on the stack.
  cut_short_ = finished && in_parts_ && (responded_ || out_bytes_ > 0) && status_.code != kOk;
  if (cut_short_) {
    count_handled(status_.code);
    return session->loop().timers().set(stall_timer_, session->loop().now());
  }
  // A unary answer with an error status has no message.
  if (!(finished && entry_.plain_unary && status_.code != kOk))
    for (base::Payload& message : outbox) enqueue(std::move(message));
  if (finished) {
    KEELSON_CHECK(status_.code != kOk || !entry_.plain_unary || responded_ || !out_.empty(),
                  "a unary call finished with OK and without a message");
    complete();
  } else if (out_bytes_ > 0) {
    session->queue(*this);
  }
}

// Nothing comes after what is enqueued but the status.
void GrpcCall::complete() {
  done_ = true;
  if (std::exchange(counted_list_, false)) session->answers().end_list();
  session->loop().timers().cancel(timer_);
  count_handled(status_.code);
  if (held_ > 0 || unconsumed_ > 0) forget_input();
  session->queue(*this);
}

// The end may have to wait for the peer to read, who could send on meanwhile.
void GrpcCall::forget_input() {
  deframer_ = {};
  backlog_ = {};
  backlog_at_ = 0;
  request_ = {};
  session->requests().consume(*this, std::exchange(unconsumed_, 0));
  hold(0);
}

void GrpcCall::enqueue(base::Payload payload) {
  const size_t size = payload.size();
  KEELSON_CHECK(size <= UINT32_MAX, "send() lets no larger message through");
  OutMessage& message = out_.emplace_back();
  message.prefix[0] = 0;
  base::store_be32(message.prefix + 1, static_cast<uint32_t>(size));
  message.payload = std::move(payload);
  message.part = in_parts_ ? 1 : 0;  // the first of those is the prefix of all
  message.left = size + (in_parts_ ? 0 : sizeof message.prefix);
  out_bytes_ += message.left;
  // A list, known by its request or by its size. So is a stream's large message, which its sender
  // paces: a watch that is not read must not stop the connection's gets and puts.
  const bool list = may_list_ || in_parts_ ||
                    (size >= kHeldInAnyCase &&
                     (!entry_.plain_unary || size > session->shared().options.max_message_bytes));
  if (list) list_bytes_ += message.left;
  watch_for_stall();
  session->answers().count(static_cast<ssize_t>(message.left), list);
  session->loop().count_sent(size);
  if (!in_parts_) entry_.sent->add();
}

void GrpcCall::count_handled(int code) {
  if (std::exchange(counted_, true)) return;
  entry_.count_handled(code);
  call_timer_.stop(info_->peer, out_.empty() ? nullptr : &out_.front().payload);
  if (entry_.seconds == nullptr) [[likely]]
    return;
  const base::Duration took = session->shared().clock.now() - begun_;
  entry_.seconds->observe(base::seconds(took));
}

void GrpcCall::on_deadline(void* self) {
  const std::shared_ptr<GrpcCall> call = static_cast<GrpcCall*>(self)->shared_from_this();
  call->end_call({kDeadlineExceeded, "context deadline exceeded"});
  // Only now: who sees it set sends nothing, and must find that its finish() comes too late.
  call->cancelled_.store(true, std::memory_order_release);
  // What the peer does not take would keep the trailers back for ever.
  if (call->session == nullptr || !call->responded_ || call->out_bytes_ == 0) return;
  call->session->reset(*call, h2::kCancelled);
}

void GrpcCall::end_call(const Status& status) {
  const std::shared_ptr<GrpcCall> self = shared_from_this();
  finish(status);
}

void GrpcCall::hold(size_t bytes) {
  bytes -= std::min<size_t>(bytes, advanced_);  // which is counted apart
  if (bytes == held_) return;
  const bool grows = bytes > held_;
  const bool fits =
      session->requests().hold(static_cast<ssize_t>(bytes) - static_cast<ssize_t>(held_));
  held_ = bytes;
  // What is let go of must not end a call that is about to be carried out.
  if (grows && !fits) finish({kResourceExhausted, "grpc: too many bytes of unfinished messages"});
}

void GrpcCall::on_data(std::string_view bytes, bool last) {
  if (done_ || input_over_) return session->requests().consume(*this, bytes.size());
  unconsumed_ += bytes.size();
  if (paused_) {
    backlog_.append(bytes);
  } else {
    process(bytes);
    // Of a stream that pauses now, what it did not read stays charged to the peer.
    backlog_.assign(bytes);
    backlog_at_ = 0;
  }
  if (have_request_ && handler_ == nullptr && !done_) {
    // A long message keeps its room until it is answered: no more than that lies with the store.
    if (advanced_ == 0) unconsumed_ = 0;
    // Who ends the request later has its answer now, as from grpc-go.
    if (!last) begin_unary();
  } else {
    settle();
  }
}

void GrpcCall::settle() {
  const size_t left = deframer_.held() + backlog_.size() - backlog_at_;
  const size_t taken = std::exchange(unconsumed_, left) - left;
  if (taken > 0) session->requests().consume(*this, taken);
  if (done_) return;
  hold(left);
  if (const size_t missing = deframer_.missing(); missing > 0)
    session->requests().want(*this, missing);
}

// Leaves in `bytes` what comes behind the message at which the handler paused.
void GrpcCall::process(std::string_view& bytes) {
  while (!bytes.empty() && !done_ && !paused_ && !input_over_) {
    std::string message;
    Status error;
    const Deframer::Step step = deframer_.next(bytes, message, error);
    if (step == Deframer::Step::kNeedMore) return;
    if (step == Deframer::Step::kError) {
      input_over_ = true;  // the end may come later, where another thread answers just now
      finish(std::move(error));
      break;
    }
    on_message(std::move(message));
  }
  if (done_ || input_over_) bytes = {};
}

void GrpcCall::on_message(std::string message) {
  entry_.received->add();
  session->loop().count_received(message.size());
  if (have_request_ && !entry_.method->client_streaming)
    return finish({kInternal,
                   "cardinality violation: received multiple request messages for "
                   "non-client-streaming RPC"});
  have_request_ = true;
  if (handler_ != nullptr) {
    handler_->on_message(std::move(message));
    paused_ = handler_->wants_pause();
    return;
  }
  request_ = std::move(message);
  input_over_ = true;  // grpc-go does not look at a second one
}

void GrpcCall::on_remote_end() {
  remote_ended_ = true;
  if (!paused_) finish_input();
}

void GrpcCall::finish_input() {
  if (done_ || begun_unary_) return;
  const bool unary = entry_.method->unary != nullptr;
  if (deframer_.held() > 0) return finish({unary ? kUnknown : kInternal, "unexpected EOF"});
  hold(0);
  if (handler_ != nullptr) return handler_->on_half_close();
  if (!have_request_) return finish({kUnknown, "EOF"});
  begin_unary();
}

void GrpcCall::begin_unary() {
  begun_unary_ = true;
  if (session->answers().crowded()) [[unlikely]] {
    may_list_ = entry_.method->may_list != nullptr && entry_.method->may_list(request_);
    if (!session->answers().admit(*this, may_list_)) return hold(request_.size());
  }
  run_unary();
}

void GrpcCall::run_unary() {
  if (may_list_) {
    counted_list_ = true;
    session->answers().begin_list();
  }
  hold(0);
  call_timer_.start(*entry_.method, request_, begun_);
  entry_.method->unary(shared_from_this(), std::move(request_));
}

// The handler is writable again: reads on where it paused.
void GrpcCall::resume() {
  paused_ = false;
  std::string bytes = std::exchange(backlog_, {});
  std::string_view rest = std::string_view(bytes).substr(std::exchange(backlog_at_, 0));
  process(rest);
  if (!rest.empty()) {
    // Moved up now and then only: a message may be a few bytes of many.
    backlog_at_ = bytes.size() - rest.size();
    if (backlog_at_ > bytes.size() / 2) bytes.erase(0, std::exchange(backlog_at_, 0));
    backlog_ = std::move(bytes);
  }
  settle();
  if (!done_ && !paused_ && remote_ended_) finish_input();
}

void GrpcCall::on_closed() {
  session->loop().timers().cancel(stall_timer_);
  session->loop().timers().cancel(timer_);
  cancelled_.store(true, std::memory_order_release);
  count_handled(kCanceled);
  done_ = true;
  if (std::exchange(counted_list_, false)) session->answers().end_list();
  if (held_ > 0) session->requests().hold(-static_cast<ssize_t>(held_));
  held_ = 0;
  uncount(out_bytes_);
  if (Gather* gather = session->gather())
    for (OutMessage& message : out_) gather->keep(std::move(message.payload));
  out_.clear();
  out_bytes_ = 0;
  queued_.store(0, std::memory_order_relaxed);
  if (handler_ == nullptr) return;
  ended_ = true;
  session->defer(shared_from_this());
}

void GrpcCall::after_flush() {
  if (std::exchange(writable_due_, false) && handler_ != nullptr && !done_) {
    handler_->on_writable();
    // Another thread may have filled the queue just when write() found it empty.
    if (queued_bytes() > kLowWater) above_.store(true, std::memory_order_relaxed);
    if (paused_ && !done_ && session != nullptr) {
      if (handler_->wants_pause())
        above_ = true;  // ask again when more has been written
      else
        resume();
    }
  }
  if (!ended_ || handler_ == nullptr) return;
  const std::unique_ptr<StreamHandler> handler = std::move(handler_);
  handler->on_end();
}

}  // namespace keelson::transport
