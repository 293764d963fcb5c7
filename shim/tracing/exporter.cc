#include "shim/tracing/exporter.h"

#include <grpcpp/channel.h>

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "api/proto/otlp.grpc.pb.h"

namespace keelson::tracing {

namespace {

namespace otlp = opentelemetry::proto::collector::trace::v1;

// A span has at most about 3 KiB, so a batch stays below a collector's default limit of 4 MiB.
constexpr size_t kBatchSpans = 512, kQueueSpans = 8192;
constexpr base::Duration kBatchDelay = std::chrono::seconds(1);
constexpr base::Duration kExportTimeout = std::chrono::seconds(10);
constexpr base::Duration kFlushTimeout = std::chrono::seconds(2);

void convert(const Attribute& attribute, otlp::KeyValue& out) {
  out.set_key(attribute.key);
  otlp::AnyValue& value = *out.mutable_value();
  if (const auto* text = std::get_if<std::string>(&attribute.value)) value.set_string_value(*text);
  if (const auto* number = std::get_if<int64_t>(&attribute.value)) value.set_int_value(*number);
  if (const auto* flag = std::get_if<bool>(&attribute.value)) value.set_bool_value(*flag);
}

void convert(const Span& span, otlp::Span& out) {
  constexpr uint32_t kSampled = 0x1, kHasIsRemote = 0x100, kIsRemote = 0x200;  // OTLP's SpanFlags
  const bool remote_parent = span.is_rpc && !span.parent.span_id.empty();
  out.set_flags(kSampled | kHasIsRemote | (remote_parent ? kIsRemote : 0));
  out.set_trace_id(span.parent.trace_id);
  out.set_parent_span_id(span.parent.span_id);
  out.set_span_id(span.id);
  out.set_trace_state(span.trace_state);
  out.set_name(span.name);
  out.set_kind(span.is_rpc ? otlp::Span::SPAN_KIND_SERVER : otlp::Span::SPAN_KIND_INTERNAL);
  out.set_start_time_unix_nano(static_cast<uint64_t>(span.start.since_epoch.count()));
  out.set_end_time_unix_nano(static_cast<uint64_t>(span.end.since_epoch.count()));
  for (const Attribute& attribute : span.attributes) convert(attribute, *out.add_attributes());
  if (!span.error) return;
  out.mutable_status()->set_code(otlp::Status::STATUS_CODE_ERROR);
  out.mutable_status()->set_message(*span.error);
}

otlp::ExportTraceServiceRequest export_request(const Options& options,
                                               const std::vector<Span>& batch) {
  otlp::ExportTraceServiceRequest request;
  otlp::ResourceSpans& spans = *request.add_resource_spans();
  otlp::Resource& resource = *spans.mutable_resource();
  convert({"service.name", span_text(options.service_name)}, *resource.add_attributes());
  if (!options.instance_id.empty()) {
    convert({"service.instance.id", span_text(options.instance_id)}, *resource.add_attributes());
  }
  otlp::ScopeSpans& scope = *spans.add_scope_spans();
  scope.mutable_scope()->set_name("keelson");
  for (const Span& span : batch) convert(span, *scope.add_spans());
  return request;
}

// etcd passes the address to grpc-go, which also takes "dns:///" and "unix:" targets.
absl::StatusOr<client::Target> collector_target(std::string_view address) {
  const auto consume = [&address](std::string_view prefix) {
    const bool found = address.starts_with(prefix);
    if (found) address.remove_prefix(prefix.size());
    return found;
  };
  if (consume("unix://") || consume("unix:")) {
    client::Target target;
    target.unix_path = address;
    return target;
  }
  consume("dns:///");
  return client::parse_target(address, {});
}

}  // namespace

Exporter::Exporter(Options options, const base::Runtime& runtime)
    : options_(std::move(options)),
      logger_(runtime.logger),
      exported_(runtime.metrics.counter("keelson_tracing_spans_exported_total",
                                        "Spans that the collector accepted.")),
      dropped_(runtime.metrics.counter("keelson_tracing_spans_dropped_total",
                                       "Spans lost to a full queue or a failed export.")) {
  log_change(collector_target(options_.address).status());
  thread_ = runtime.threads.start("tracing", [this] { run(); });
}

Exporter::~Exporter() {
  base::Lock lock(mutex_);
  state_ = State::kFlushing;
  changed_.notify_all();
  lock.wait_for(changed_, kFlushTimeout, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return state_ == State::kStopped;
  });
  state_ = State::kStopped;
  if (connection_ != nullptr) connection_->shut();
}

void Exporter::add(Span span) {
  base::Lock lock(mutex_);
  if (queue_.size() == kQueueSpans) return dropped_.add();
  queue_.push_back(std::move(span));
  if (queue_.size() == kBatchSpans) changed_.notify_all();
}

void Exporter::run() {
  std::vector<Span> batch;
  for (bool more = true; more;) {
    more = fill(batch);
    if (batch.empty()) continue;
    log_change(send(batch));
    more = more || !failing_;
  }
  base::Lock lock(mutex_);
  state_ = State::kStopped;
  changed_.notify_all();
}

bool Exporter::fill(std::vector<Span>& batch) {
  base::Lock lock(mutex_);
  lock.wait_for(changed_, kBatchDelay, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const bool retrying = !batch.empty();
    return state_ != State::kRunning || (!retrying && queue_.size() >= kBatchSpans);
  });
  for (; !queue_.empty() && batch.size() < kBatchSpans; queue_.pop_front()) {
    batch.push_back(std::move(queue_.front()));
  }
  return state_ == State::kRunning;
}

absl::StatusOr<client::Connection*> Exporter::connect() {
  {
    base::Lock lock(mutex_);
    // After an error, a new connection resolves the address again and skips gRPC's backoff.
    if (connection_ != nullptr && !failing_) return connection_.get();
  }
  KEELSON_ASSIGN_OR_RETURN(const client::Target target, collector_target(options_.address));
  KEELSON_ASSIGN_OR_RETURN(auto connection, client::Connection::open(target, kExportTimeout));
  base::Lock lock(mutex_);
  if (state_ == State::kStopped) connection->shut();
  connection_.swap(connection);
  return connection_.get();
}

absl::Status Exporter::send(std::vector<Span>& batch) {
  KEELSON_ASSIGN_OR_RETURN(client::Connection* const connection, connect());
  otlp::ExportTraceServiceResponse response;
  absl::Status status = connection->call([&](grpc::ClientContext* context) {
    return otlp::TraceService::Stub(connection->channel())
        .Export(context, export_request(options_, batch), &response);
  });
  if (absl::IsUnavailable(status)) return status;
  const auto rejected = static_cast<size_t>(response.partial_success().rejected_spans());
  const size_t lost = status.ok() ? std::min(rejected, batch.size()) : batch.size();
  dropped_.add(lost);
  exported_.add(batch.size() - lost);
  batch.clear();
  return status;
}

void Exporter::log_change(const absl::Status& status) {
  if (failing_ == !status.ok()) return;
  failing_ = !status.ok();
  if (failing_) {
    KEELSON_LOG(logger_, kWarn,
                "failed to export spans; check the collector and --distributed-tracing-address",
                {"error", base::error_text(status)});
  } else {
    KEELSON_LOG(logger_, kInfo, "exporting spans again");
  }
}

}  // namespace keelson::tracing
