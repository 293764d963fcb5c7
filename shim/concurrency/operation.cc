#include "shim/concurrency/operation.h"

#include <atomic>
#include <string>

#include "api/base/check.h"
#include "shim/rpc/typed_method.h"

namespace keelson::concurrency {

absl::Status not_leader_error() {
  return absl::UnknownError("election: not leader");
}

// Carries the responses of one watch stream from the hub's thread to the worker.
class Operation::Sink final : public watch::StreamSink, public std::enable_shared_from_this<Sink> {
 public:
  explicit Sink(Operation& owner)
      : owner_(owner.weak_from_this()), worker_(owner.environment_.worker) {}

  size_t queued_bytes() const override { return queued_; }

  void send(base::Payload message) override {
    queued_ += message.size();
    deliver([this, message = std::move(message)](Operation& owner) {
      if ((queued_ -= message.size()) == 0) owner.environment_.hub.writable(stream);
      etcdserverpb::WatchResponse response;
      KEELSON_CHECK(response.ParseFromString(message.flatten()), "the hub sends valid responses");
      if (response.canceled() || !response.events().empty()) owner.on_watch(response);
    });
  }

  void finish(model::Error error) override {
    deliver([error](Operation& owner) {
      if (error == model::Error::kNoLeader) return owner.fail(status_of(error));
      etcdserverpb::WatchResponse response;
      response.set_canceled(true);
      owner.on_watch(response);
    });
  }

  watch::StreamId stream = 0;  // worker thread only

 private:
  void deliver(std::function<void(Operation&)> task) {
    post(*worker_, [self = shared_from_this(), task = std::move(task)] {
      const std::shared_ptr<Operation> owner = self->owner_.lock();
      if (owner != nullptr && owner->sink_ == self) task(*owner);
    });
  }

  const std::weak_ptr<Operation> owner_;
  const std::shared_ptr<base::Executor> worker_;
  std::atomic<size_t> queued_{0};
};

Operation::Operation(Environment& environment, transport::CallPtr call)
    : environment_(environment),
      call_(std::move(call)),
      client_(std::make_shared<LocalClient>(environment.context, environment.methods,
                                            environment.worker, call_)) {}

void Operation::start() {
  if (environment_.draining) return finish(status_of(model::Error::kStopped));
  environment_.active.insert(shared_from_this());
  run();
}

void Operation::finish(const absl::Status& status) {
  if (std::exchange(finished_, true)) return;
  stop_watching();
  call_->finish({status.raw_code(), std::string(status.message())});
  const bool last =
      environment_.active.erase(shared_from_this()) > 0 && environment_.active.empty();
  if (last && environment_.draining) environment_.drained.stop();
}

// etcd's services return the errors of its Go client, which have no gRPC code. A shutdown keeps
// Unavailable, so that clients try another member.
void Operation::fail(const absl::Status& status) {
  const bool stopped = status == status_of(model::Error::kStopped);
  finish(stopped ? status : absl::UnknownError(status.message()));
}

void Operation::respond(const google::protobuf::Message& response) {
  rpc::respond(*call_, response);
  // Has no effect on the call, unless it was cancelled and dropped the response.
  finish(status_of(model::Error::kCanceled));
}

void Operation::with_lease(LeaseId lease, std::function<void(LeaseId)> next) {
  constexpr int64_t kSessionTtlSeconds = 60;
  if (lease != 0) return next(lease);
  client_->grant(kSessionTtlSeconds, then([next](const auto& granted) { next(granted.id()); }));
}

void Operation::read(const etcdserverpb::RangeRequest& request,
                     std::function<void(const etcdserverpb::RangeResponse&)> next) {
  if (finished_) return;
  client_->range(request, [self = shared_from_this(), request, next](const auto& response) {
    if (self->client_->forget_anonymous_user(response.status())) return self->read(request, next);
    if (response.ok()) self->client_->keep_user();
    const bool transient = absl::IsUnavailable(response.status()) ||
                           response.status() == status_of(model::Error::kRequestTooManyRequests);
    if (!transient || self->requires_leader() || self->client_->has_restricted_token())
      return self->then(next)(response);
    post(
        *self->environment_.worker, [self, request, next] { self->read(request, next); },
        kRetryDelay);
  });
}

void Operation::start_watching(std::vector<watch::WatchSpec> specs, watch::StreamOptions options) {
  stop_watching();
  sink_ = std::make_shared<Sink>(*this);
  sink_->stream = environment_.hub.open_stream(sink_, options);
  for (watch::WatchSpec& spec : specs) environment_.hub.create(sink_->stream, std::move(spec));
}

void Operation::stop_watching() {
  if (sink_ != nullptr) environment_.hub.close_stream(std::exchange(sink_, nullptr)->stream);
}

}  // namespace keelson::concurrency
