#include "shim/concurrency/services.h"

#include <atomic>
#include <string>
#include <type_traits>
#include <utility>

#include "shim/concurrency/contender.h"
#include "shim/concurrency/observer.h"
#include "shim/concurrency/single_step.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/request_gate.h"
#include "shim/rpc/typed_method.h"

namespace keelson::concurrency {

namespace {

constexpr base::Duration kStopTimeout = std::chrono::seconds(3);
// Bounds the requests that the worker has not started yet. Each also counts for its bookkeeping.
constexpr size_t kMaxBacklogBytes = 128 << 20, kOverheadBytes = 1024;

// Passes a call's events to the worker. Unary methods use it too, because only a StreamHandler
// learns that its client is gone.
template <class Request, class Implementation>
class Handler final : public transport::StreamHandler {
 public:
  static constexpr bool kStreams = std::is_same_v<Implementation, Observer>;

  Handler(Environment& environment, transport::CallPtr call)
      : environment_(environment), call_(std::move(call)) {}

  void on_message(std::string message) override {
    if (operation_ != nullptr) return;
    std::atomic<size_t>& backlog = environment_.backlog_bytes;
    if (backlog > kMaxBacklogBytes) return rpc::fail(*call_, model::Error::kRequestTooManyRequests);
    Request request;
    const auto kind = kStreams ? rpc::MethodKind::kStreaming : rpc::MethodKind::kUnary;
    if (!rpc::parse_request(*call_, kind, message, request)) return;
    operation_ = std::make_shared<Implementation>(environment_, call_, request);
    const size_t bytes = message.size() + kOverheadBytes;
    backlog += bytes;
    environment_.worker->post(
        [&backlog, bytes, operation = operation_, call = call_](base::JobStatus status) {
          backlog -= bytes;
          if (status != base::JobStatus::kRun) return call->finish(transport::server_stopped());
          operation->start();
        });
  }
  void on_half_close() override {
    if (operation_ == nullptr) rpc::fail(*call_, model::Error::kNoRequestMessage);
  }
  void on_writable() override { notify(&Operation::on_writable); }
  void on_end() override { notify(&Operation::cancel); }

 private:
  void notify(void (Operation::*event)()) {
    if (operation_ == nullptr) return;
    post(*environment_.worker, [operation = operation_, event] { ((*operation).*event)(); });
  }

  Environment& environment_;
  const transport::CallPtr call_;
  std::shared_ptr<Operation> operation_;
};

template <class Request, class Implementation>
void add_method(transport::MethodTable& table, Environment& environment, rpc::MethodPath path) {
  using MethodHandler = Handler<Request, Implementation>;
  using Kind = rpc::RequestGate::Kind;
  rpc::add_stream(table, environment.context,
                  {.path = path,
                   .server_streaming = MethodHandler::kStreams,
                   .endless = !std::is_same_v<Implementation, SingleStep>,
                   .kind = MethodHandler::kStreams ? Kind::kStream : Kind::kUnary},
                  [&environment](transport::CallPtr call) {
                    return std::make_unique<MethodHandler>(environment, std::move(call));
                  });
}

}  // namespace

Services::Services(transport::MethodTable& table, rpc::ServiceContext& context, watch::Hub& hub,
                   base::Threads& threads)
    : environment_(
          new Environment{context, hub, table,
                          std::make_shared<base::Executor>(
                              threads, context.clock, base::Executor::Options{.name = "locks"})}) {
  namespace election = v3electionpb;
  Environment& shared = *environment_;
  add_method<v3lockpb::LockRequest, Contender>(table, shared, "/v3lockpb.Lock/Lock");
  add_method<v3lockpb::UnlockRequest, SingleStep>(table, shared, "/v3lockpb.Lock/Unlock");
  add_method<election::CampaignRequest, Contender>(table, shared,
                                                   "/v3electionpb.Election/Campaign");
  add_method<election::ProclaimRequest, SingleStep>(table, shared,
                                                    "/v3electionpb.Election/Proclaim");
  add_method<election::LeaderRequest, SingleStep>(table, shared, "/v3electionpb.Election/Leader");
  add_method<election::LeaderRequest, Observer>(table, shared, "/v3electionpb.Election/Observe");
  add_method<election::ResignRequest, SingleStep>(table, shared, "/v3electionpb.Election/Resign");
}

Services::~Services() {
  stop();
}

void Services::stop() {
  Environment& environment = *environment_;
  const bool running = post(*environment.worker, [&environment] {
    environment.draining = true;
    if (environment.active.empty()) return environment.drained.stop();
    // A copy, as operations remove themselves.
    for (const auto& operation : std::set(environment.active)) operation->cancel();
  });
  if (!running) return;
  environment.drained.sleep(kStopTimeout);
  environment.worker->stop();
  for (const auto& operation : std::exchange(environment.active, {})) {
    operation->finish(status_of(model::Error::kStopped));
  }
}

}  // namespace keelson::concurrency
