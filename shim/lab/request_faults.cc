#include "shim/lab/request_faults.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "shim/lab/accesses.h"
#include "shim/lab/shared_handler.h"
#include "shim/rpc/answer.h"
#include "shim/transport/forwarding_call.h"

namespace keelson::lab {
namespace {

constexpr base::Duration kCancellationCheckInterval = std::chrono::milliseconds(500);

struct KvMethod {
  std::string_view path;
  std::vector<Access> (*accesses)(std::string_view request);
  std::optional<Revision> (*commit)(const std::string& response);  // null if it only reads
};

constexpr KvMethod kKvMethods[] = {{"/etcdserverpb.KV/Range", range_accesses, nullptr},
                                   {"/etcdserverpb.KV/RangeStream", range_accesses, nullptr},
                                   {"/etcdserverpb.KV/Put", put_accesses, put_commit},
                                   {"/etcdserverpb.KV/DeleteRange", delete_accesses, delete_commit},
                                   {"/etcdserverpb.KV/Txn", txn_accesses, txn_commit}};

using Job = absl::AnyInvocable<void(base::JobStatus) &&>;

// Runs the job early if the call is cancelled. Otherwise a client that retries would fill the
// memory with the requests that it has given up.
void run_when_due(const Context& context, transport::CallPtr call, base::MonotonicTime due,
                  Job job) {
  const base::Duration left = due - context.services.clock.now();
  const bool is_last_step = left <= kCancellationCheckInterval;
  context.timers.post({.delay = std::clamp(left, base::Duration(0), kCancellationCheckInterval)},
                      [context, call = std::move(call), due, is_last_step,
                       job = std::move(job)](base::JobStatus status) mutable {
                        const bool is_over =
                            is_last_step || status != base::JobStatus::kRun || call->cancelled();
                        if (is_over) return std::move(job)(status);
                        run_when_due(context, std::move(call), due, std::move(job));
                      });
}

// Calls `serve` now or after a delay, unless the call fails first.
void apply_faults_before(const Context& context, const transport::CallPtr& call,
                         const Subject& subject, absl::AnyInvocable<void() &&> serve) {
  const Revision revision = context.services.store.published_revision();
  const auto delay = context.injector.inject(Action::kDelay, subject, revision);
  const bool fails = context.injector.inject(Action::kFailBefore, subject, revision).has_value();
  auto proceed = [call, fails, serve = std::move(serve)](base::JobStatus status) mutable {
    if (status != base::JobStatus::kRun) return rpc::fail(*call, model::Error::kStopped);
    // A write that its client has given up must not overtake that client's next one.
    if (call->cancelled()) return rpc::fail(*call, model::Error::kCanceled);
    if (fails) return rpc::fail(*call, model::Error::kTimeout);
    std::move(serve)();
  };
  if (!delay) return proceed(base::JobStatus::kRun);
  run_when_due(context, call, context.services.clock.now() + *delay, std::move(proceed));
}

// A write that a fail-after rule selects. The rule decides only once the write has committed, so
// that a failed comparison does not use up its count.
class CommittingCall final : public transport::ForwardingCall {
 public:
  CommittingCall(transport::CallPtr call, const KvMethod& method, Injector& injector,
                 Subject subject)
      : ForwardingCall(std::move(call)),
        method_(method),
        injector_(injector),
        subject_(std::move(subject)) {}

  bool begin_parts(size_t, const std::function<void()>&) override { return false; }
  void send(base::Payload response) override {
    const std::optional<Revision> commit = method_.commit(response.flatten());
    if (commit && injector_.inject(Action::kFailAfter, subject_, *commit))
      return rpc::fail(inner(), model::Error::kTimeout);
    inner().send(std::move(response));
  }

 private:
  const KvMethod& method_;
  Injector& injector_;
  const Subject subject_;
};

// A call of one request and a stream of responses.
class StreamedRead final : public HandlerReference {
 public:
  StreamedRead(std::shared_ptr<SharedHandler> handler, transport::CallPtr call,
               const KvMethod& method, const Context& context)
      : HandlerReference(std::move(handler)),
        call_(std::move(call)),
        method_(method),
        context_(context) {}

  void on_message(std::string request) override {
    has_request_ = true;
    const Subject subject{method_.accesses(request), context_.caller_of(*call_)};
    apply_faults_before(context_, call_, subject,
                        [handler = shared(), request = std::move(request)]() mutable {
                          handler->on_message(std::move(request));
                        });
  }
  // Ahead of a delayed request, it would say that there is none. After one, it means nothing.
  void on_half_close() override {
    if (!has_request_) HandlerReference::on_half_close();
  }

 private:
  const transport::CallPtr call_;
  const KvMethod& method_;
  const Context context_;
  bool has_request_ = false;
};

}  // namespace

transport::Method with_request_faults(const transport::Method& method, const Context& context) {
  const KvMethod* kv = std::ranges::find(kKvMethods, method.path, &KvMethod::path);
  if (kv == std::end(kKvMethods)) return method;
  const auto inner = std::make_shared<const transport::Method>(method);
  transport::Method out = method;
  if (method.open) {
    out.open = [inner, kv, context](const transport::CallPtr& call) {
      auto handler = std::make_shared<SharedHandler>();
      handler->set(inner->open(call));
      return std::make_unique<StreamedRead>(std::move(handler), call, *kv, context);
    };
    return out;
  }
  out.unary = [inner, kv, context](transport::CallPtr call, std::string request) {
    const Subject subject{kv->accesses(request), context.caller_of(*call)};
    if (kv->commit != nullptr && context.injector.selects(Action::kFailAfter, subject))
      call = std::make_shared<CommittingCall>(std::move(call), *kv, context.injector, subject);
    apply_faults_before(context, call, subject,
                        [inner, call, request = std::move(request)]() mutable {
                          inner->unary(std::move(call), std::move(request));
                        });
  };
  return out;
}

}  // namespace keelson::lab
