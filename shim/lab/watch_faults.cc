#include "shim/lab/watch_faults.h"

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "api/base/mutex.h"
#include "shim/lab/accesses.h"
#include "shim/lab/compaction.h"
#include "shim/lab/shared_handler.h"
#include "shim/rpc/answer.h"
#include "shim/transport/forwarding_call.h"

namespace keelson::lab {
namespace {

// A stream whose responses and status can be held back. They keep their order: a progress
// notification that overtook an event would make the client skip that event.
class HeldStream final : public transport::ForwardingCall,
                         public std::enable_shared_from_this<HeldStream> {
 public:
  HeldStream(transport::CallPtr call, const Context& context, std::weak_ptr<SharedHandler> handler)
      : ForwardingCall(std::move(call)),
        clock_(context.services.clock),
        timers_(context.timers),
        handler_(std::move(handler)) {}

  void send_after(base::Duration delay, base::Payload response) {
    held_bytes_ += response.size();
    add({clock_.now() + delay, std::move(response)});
    if (delay == base::Duration(0)) return;
    timers_.post({.delay = delay}, [weak = weak_from_this()](base::JobStatus status) {
      const std::shared_ptr<HeldStream> self = weak.lock();
      if (self != nullptr && status == base::JobStatus::kRun) self->on_timer();
    });
  }
  void send(base::Payload response) override { send_after({}, std::move(response)); }
  void finish(transport::Status status) override { add({clock_.now(), std::move(status)}); }
  // So that the hub stops at its limit, as it does for a client that does not read.
  size_t queued_bytes() const override { return held_bytes_ + inner().queued_bytes(); }

 private:
  struct Held {
    base::MonotonicTime due;
    std::variant<base::Payload, transport::Status> item;
  };

  void add(Held held) {
    const base::Lock lock(mutex_);
    held_.push_back(std::move(held));
    release_due();
  }

  void on_timer() {
    base::Lock lock(mutex_);
    release_due();
    lock.unlock();
    // The transport has not seen the queue fill up, so it will not report that it has drained.
    if (const std::shared_ptr<SharedHandler> handler = handler_.lock()) handler->on_writable();
  }

  void release_due() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const base::MonotonicTime now = clock_.now();
    for (; !held_.empty() && held_.front().due <= now; held_.pop_front()) {
      if (auto* response = std::get_if<base::Payload>(&held_.front().item)) {
        held_bytes_ -= response->size();
        inner().send(std::move(*response));
      } else {
        inner().finish(std::get<transport::Status>(std::move(held_.front().item)));
      }
    }
  }

  const base::Clock& clock_;
  base::Executor& timers_;
  const std::weak_ptr<SharedHandler> handler_;
  std::atomic<size_t> held_bytes_{0};
  base::Mutex mutex_;
  std::deque<Held> held_ ABSL_GUARDED_BY(mutex_);
};

// Applies the rules to each response. Only the hub's thread sends.
class FaultyWatch final : public transport::ForwardingCall {
 public:
  FaultyWatch(const std::shared_ptr<HeldStream>& stream, const Context& context)
      : ForwardingCall(stream),
        stream_(stream),
        context_(context),
        caller_(context.caller_of(*stream)) {}

  void send(base::Payload response) override {
    if (is_ending_) return;
    if (!has_watch_rules()) return stream_->send(std::move(response));
    WatchEvents events = watch_events(response.flatten());
    const Subject subject{std::move(events.accesses), caller_};
    const auto inject = [&](Action action) {
      return context_.injector.inject(action, subject,
                                      context_.services.store.published_revision());
    };
    if (inject(Action::kCompact)) return compact_and_disconnect();
    stream_->send_after(inject(Action::kHoldWatch).value_or(base::Duration(0)),
                        std::move(response));
    // After whole responses only, so that a watch makes progress however often it is ended.
    if (!events.is_fragment && inject(Action::kEndWatch)) end();
  }

 private:
  bool has_watch_rules() const {
    const Injector& injector = context_.injector;
    return injector.has_rules(Action::kHoldWatch) || injector.has_rules(Action::kEndWatch) ||
           injector.has_rules(Action::kCompact);
  }

  // etcd ends a stream with "no leader" only if the client asked for that, as kube-apiserver does.
  // etcd's client reports that error to its caller, and resumes in silence after the other one.
  void end() {
    is_ending_ = true;
    const bool requires_leader = header("hasleader") == "true";
    rpc::fail(*stream_, requires_leader ? model::Error::kNoLeader : model::Error::kStopped);
  }

  // The client resumes at the response that it did not get, and the store then refuses that
  // revision as compacted.
  void compact_and_disconnect() {
    is_ending_ = true;
    base::Logger& logger = context_.services.logger;
    compact_all_history(context_.services.store, [stream = stream_, &logger](model::Error error) {
      if (error != model::Error::kNone) {
        KEELSON_LOG(logger, kWarn, "an injected compaction failed",
                    {"error", model::text_of(error)});
      }
      rpc::fail(*stream, model::Error::kStopped);
    });
  }

  const std::shared_ptr<HeldStream> stream_;
  const Context context_;
  const Caller caller_;
  bool is_ending_ = false;  // a later response would leave a gap
};

}  // namespace

transport::Method with_watch_faults(const transport::Method& method, const Context& context) {
  if (method.path != "/etcdserverpb.Watch/Watch") return method;
  transport::Method out = method;
  out.open = [open = method.open, context](transport::CallPtr call) {
    auto handler = std::make_shared<SharedHandler>();
    const auto stream = std::make_shared<HeldStream>(std::move(call), context, handler);
    handler->set(open(std::make_shared<FaultyWatch>(stream, context)));
    return std::make_unique<HandlerReference>(std::move(handler));
  };
  return out;
}

}  // namespace keelson::lab
