#include "shim/rpc/health_service.h"

#include <memory>
#include <string>
#include <utility>

#include "api/proto/health.pb.h"
#include "shim/auth/authenticator.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/request_gate.h"
#include "shim/rpc/typed_method.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using model::Error;
using transport::CallPtr;
namespace healthpb = ::grpc::health::v1;

// The only service is "", the server as a whole.
healthpb::HealthCheckResponse health_of(const std::string& service) {
  healthpb::HealthCheckResponse response;
  response.set_status(service.empty() ? healthpb::HealthCheckResponse::SERVING
                                      : healthpb::HealthCheckResponse::SERVICE_UNKNOWN);
  return response;
}

// Not for Watch: its clients would drop the connection over which a certificate can disable auth.
healthpb::HealthCheckResponse current_health(const ServiceContext& context) {
  healthpb::HealthCheckResponse response = health_of("");
  const bool rejects_logins =
      context.authenticator != nullptr && context.authenticator->rejects_all_logins();
  if (rejects_logins || context.store.differs_from_quorum())
    response.set_status(healthpb::HealthCheckResponse::NOT_SERVING);
  return response;
}

void check_health(ServiceContext& context, CallPtr call,
                  const healthpb::HealthCheckRequest& request) {
  if (!request.service().empty()) return fail(*call, Error::kHealthUnknownService);
  respond(*call, current_health(context));
}

void list_health(ServiceContext& context, CallPtr call, const healthpb::HealthListRequest&) {
  healthpb::HealthListResponse response;
  (*response.mutable_statuses())[""] = current_health(context);
  respond(*call, response);
}

// Tells the status once and then stays silent: it changes only when the server ends, and the stream
// with it. The method has one request; were more of them answered, a client that does not read
// could make the server keep as many answers.
class Watch : public transport::StreamHandler {
 public:
  explicit Watch(CallPtr call) : call_(std::move(call)) {}
  void on_message(std::string message) override {
    if (std::exchange(asked_, true)) return;
    healthpb::HealthCheckRequest request;
    if (!parse_request(*call_, MethodKind::kStreaming, message, request)) return;
    call_->send(base::Payload(health_of(request.service()).SerializeAsString()));
  }
  void on_half_close() override {
    if (!asked_) fail(*call_, Error::kNoRequestMessage);
  }
  void on_writable() override {}
  void on_end() override {}

 private:
  CallPtr call_;
  bool asked_ = false;
};
}  // namespace

void add_health_methods(transport::MethodTable& table, ServiceContext& context) {
  add_unary(table, context, "/grpc.health.v1.Health/Check", typed<check_health>);
  add_unary(table, context, "/grpc.health.v1.Health/List", typed<list_health>);
  constexpr StreamMethod kMethod{.path = "/grpc.health.v1.Health/Watch", .endless = true};
  add_stream(table, context, kMethod,
             [](CallPtr call) { return std::make_unique<Watch>(std::move(call)); });
}

}  // namespace keelson::rpc
