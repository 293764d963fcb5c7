#include "shim/tracing/slow_requests.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "api/base/wire.h"
#include "api/proto/rpc.pb.h"
#include "shim/tracing/request_text.h"
#include "shim/transport/grpc/call_timer.h"

namespace keelson::tracing {

namespace {

// etcd logs -1 for figures that it does not collect.
struct RequestStats {
  int64_t request_count = -1, request_size = -1, response_count = -1, response_size = -1;
  std::string content;
};

// Does not copy the response, which may be huge. Each part of a KV response holds whole fields.
int64_t integer_field(const base::Payload& response, uint32_t field) {
  int64_t value = 0;
  const auto search = [&](std::string_view part) {
    for (base::wire::Reader reader(part); reader.next();) {
      if (reader.field() == field) value = reader.integer();
    }
  };
  search(response.head);
  for (const base::Slice& slice : response.tail) search(slice.bytes);
  return value;
}

RequestStats request_stats(const transport::SlowCall& call) {
  RequestStats stats;
  const std::optional<std::string> text = request_text(call.path, call.request_prefix);
  if (!text) return stats;
  stats.content = *text + (call.request_prefix.size() < call.request_size ? " ..." : "");
  stats.request_size = static_cast<int64_t>(call.request_size);
  // Counting a transaction's operations would need the whole request.
  if (!call.path.ends_with("/Txn")) stats.request_count = call.path.ends_with("/Put") ? 1 : 0;
  stats.response_count = stats.response_size = 0;
  if (call.response == nullptr) return stats;
  stats.response_size = static_cast<int64_t>(call.response->size());
  if (call.path.ends_with("/Range")) {
    stats.response_count =
        integer_field(*call.response, etcdserverpb::RangeResponse::kCountFieldNumber);
  } else if (call.path.ends_with("/DeleteRange")) {
    stats.response_count =
        integer_field(*call.response, etcdserverpb::DeleteRangeResponse::kDeletedFieldNumber);
  }
  return stats;
}

class SlowRequestLog final : public transport::SlowCallObserver {
 public:
  SlowRequestLog(base::Duration warn_after, const base::Runtime& runtime)
      : SlowCallObserver(runtime.clock, runtime.logger.enabled(base::LogLevel::kDebug)
                                            ? base::Duration::min()
                                            : warn_after),
        warn_after_(warn_after),
        logger_(runtime.logger) {}

  void on_slow_call(const transport::SlowCall& call) const override {
    const auto level = call.took > warn_after_ ? base::LogLevel::kWarn : base::LogLevel::kDebug;
    if (!logger_.enabled(level)) return;
    const RequestStats stats = request_stats(call);
    const absl::Time start = absl::FromUnixNanos((clock().wall().since_epoch - call.took).count());
    logger_.write(
        level, base::short_file(__FILE__ ":" KEELSON_STRINGIZE(__LINE__)), "request stats",
        {{"start time", absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", start, absl::UTCTimeZone())},
         {"time spent", call.took},
         {"remote", call.remote},
         {"response type", call.path},
         {"request count", stats.request_count},
         {"request size", stats.request_size},
         {"response count", stats.response_count},
         {"response size", stats.response_size},
         {"request content", stats.content}});
  }

 private:
  const base::Duration warn_after_;
  base::Logger& logger_;
};

}  // namespace

transport::MethodTable with_slow_request_log(const transport::MethodTable& methods,
                                             base::Duration threshold,
                                             const base::Runtime& runtime) {
  const auto log = std::make_shared<SlowRequestLog>(threshold, runtime);
  transport::MethodTable out;
  for (transport::Method method : methods.methods()) {
    method.slow_calls = log;
    out.add(std::move(method));
  }
  return out;
}

}  // namespace keelson::tracing
