#include "shim/tracing/tracing.h"

#include <atomic>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "api/base/grpc_code.h"
#include "api/base/mutex.h"
#include "shim/client/client_target.h"
#include "shim/tracing/exporter.h"
#include "shim/tracing/operations.h"
#include "shim/transport/forwarding_call.h"

namespace keelson::tracing {

namespace {

using transport::CallPtr;

// The codes that OpenTelemetry's conventions count as the server's fault.
bool is_server_error(int code) {
  using enum base::grpc::Code;
  return code == kUnknown || code == kDeadlineExceeded || code == kUnimplemented ||
         code == kInternal || code == kUnavailable || code == kDataLoss;
}

// Decides which calls are sampled, and starts their spans. Thread-safe.
class Tracer {
 public:
  Tracer(const Options& options, const base::Runtime& runtime)
      : clock_(runtime.clock),
        rate_(static_cast<uint64_t>(options.sampling_rate_per_million)),
        sequence_(runtime.random.next()),
        exporter_(options, runtime) {
    attributes_.push_back({"rpc.system.name", span_text("grpc")});
    const absl::StatusOr<client::Target> self = client::parse_target(options.client_url, {});
    int64_t port = 0;
    if (!self.ok() || !absl::SimpleAtoi(self->port, &port)) return;
    attributes_.push_back({"server.address", span_text(self->host)});
    attributes_.push_back({"server.port", port});
  }

  // Nothing if the call is not sampled. A parent's decision overrides the rate.
  std::optional<Span> start(const transport::Call& call, const std::string& path) {
    std::optional<TraceContext> parent = parse_traceparent(call.header("traceparent"));
    const bool sampled = parent ? parent->sampled : rate_ > 0 && random() % 1'000'000 < rate_;
    if (!sampled) return std::nullopt;
    Span span{.name = path.substr(1), .attributes = attributes_, .is_rpc = true, .id = new_id()};
    span.attributes.push_back({"rpc.method", span.name});
    if (parent) span.trace_state = span_text(call.header("tracestate"));
    span.parent = parent ? *std::move(parent) : TraceContext{new_id() + new_id(), "", true};
    span.start = clock_.wall();
    return span;
  }

  void end(Span span, base::WallTime time) {
    span.end = time;
    exporter_.add(std::move(span));
  }

  std::string new_id() {
    const uint64_t id = random() | 1;  // zero is invalid
    return {reinterpret_cast<const char*>(&id), sizeof id};
  }

  const base::Clock& clock() const { return clock_; }

 private:
  uint64_t random() {
    return base::SeededRandom(sequence_.fetch_add(1, std::memory_order_relaxed)).next();
  }

  const base::Clock& clock_;
  const uint64_t rate_;
  std::atomic<uint64_t> sequence_;
  std::vector<Attribute> attributes_;  // of every server span
  Exporter exporter_;
};

// A sampled call, whose spans end with it.
class TracedCall final : public transport::ForwardingCall {
 public:
  TracedCall(Tracer& tracer, const transport::Method& method, CallPtr call, Span span)
      : ForwardingCall(std::move(call)),
        tracer_(tracer),
        method_(method),
        wall_offset_(span.start.since_epoch - tracer.clock().now().since_start),
        span_(std::move(span)) {}

  void finish(transport::Status status) override {
    end_spans(cancelled() ? cancellation() : status);
    inner().finish(std::move(status));
  }
  void answer(base::Payload message) override {
    end_spans(cancelled() ? cancellation() : transport::Status());
    inner().answer(std::move(message));
  }

  void on_request(std::string_view message) {
    std::optional<Span> operation = operation_span(method_.path, message);
    base::Lock lock(mutex_);
    if (!operation || !span_) return;
    operation->id = tracer_.new_id();
    operation->parent = {span_->parent.trace_id, span_->id, true};
    operation->trace_state = span_->trace_state;
    operation->start = now();
    // Such a stream may carry requests for months, so their spans only mark the arrival.
    if (method_.client_streaming) return tracer_.end(*std::move(operation), now());
    operation_ = std::move(operation);
  }
  void on_end() { end_spans(cancellation()); }

 private:
  // Durations stay right when the time of day jumps.
  base::WallTime now() const { return {tracer_.clock().now().since_start + wall_offset_}; }

  transport::Status cancellation() const {
    const std::optional<base::MonotonicTime> limit = deadline();
    if (!limit || tracer_.clock().now() < *limit) return {base::grpc::kCanceled, ""};
    return {base::grpc::kDeadlineExceeded, "context deadline exceeded"};
  }

  void end_spans(const transport::Status& status) {
    base::Lock lock(mutex_);
    if (!span_) return;
    const auto code = static_cast<absl::StatusCode>(status.code);
    span_->attributes.push_back({"rpc.response.status_code", absl::StatusCodeToString(code)});
    if (is_server_error(status.code)) span_->error = span_text(status.message);
    if (operation_) tracer_.end(*std::exchange(operation_, std::nullopt), now());
    tracer_.end(*std::exchange(span_, std::nullopt), now());
  }

  Tracer& tracer_;
  const transport::Method& method_;
  const base::Duration wall_offset_;
  base::Mutex mutex_;
  std::optional<Span> span_ ABSL_GUARDED_BY(mutex_);  // until it has ended
  std::optional<Span> operation_ ABSL_GUARDED_BY(mutex_);
};

class TracedHandler final : public transport::StreamHandler {
 public:
  TracedHandler(const transport::Method& method, std::shared_ptr<TracedCall> call)
      : call_(std::move(call)), handler_(method.open(call_)) {}

  void on_message(std::string message) override {
    call_->on_request(message);
    handler_->on_message(std::move(message));
  }
  void on_half_close() override { handler_->on_half_close(); }
  void on_writable() override { handler_->on_writable(); }
  bool wants_pause() override { return handler_->wants_pause(); }
  void on_end() override {
    call_->on_end();
    handler_->on_end();
  }

 private:
  const std::shared_ptr<TracedCall> call_;
  const std::unique_ptr<transport::StreamHandler> handler_;
};

transport::Method traced_method(const transport::Method& method,
                                const std::shared_ptr<Tracer>& tracer) {
  transport::Method out = method;
  if (method.unary) {
    out.unary = [method, tracer](CallPtr call, std::string message) {
      std::optional<Span> span = tracer->start(*call, method.path);
      if (!span) return method.unary(std::move(call), std::move(message));
      auto traced =
          std::make_shared<TracedCall>(*tracer, method, std::move(call), *std::move(span));
      traced->on_request(message);
      method.unary(std::move(traced), std::move(message));
    };
  } else {
    out.open = [method, tracer](CallPtr call) -> std::unique_ptr<transport::StreamHandler> {
      std::optional<Span> span = tracer->start(*call, method.path);
      if (!span) return method.open(std::move(call));
      return std::make_unique<TracedHandler>(
          method, std::make_shared<TracedCall>(*tracer, method, std::move(call), *std::move(span)));
    };
  }
  return out;
}

}  // namespace

transport::MethodTable with_tracing(const transport::MethodTable& methods, const Options& options,
                                    const base::Runtime& runtime) {
  KEELSON_LOG(runtime.logger, kInfo, "distributed tracing setup enabled",
              {"address", options.address}, {"service-name", options.service_name},
              {"service-instance-id", options.instance_id},
              {"sampling-rate", options.sampling_rate_per_million});
  const auto tracer = std::make_shared<Tracer>(options, runtime);
  transport::MethodTable out;
  for (const transport::Method& method : methods.methods()) out.add(traced_method(method, tracer));
  return out;
}

}  // namespace keelson::tracing
