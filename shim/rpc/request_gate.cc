#include "shim/rpc/request_gate.h"

#include <algorithm>
#include <utility>

#include "api/base/utf8.h"
#include "api/model/kv_codec.h"
#include "shim/rpc/answer.h"

namespace keelson::rpc {

namespace {

class Refused : public transport::StreamHandler {
 public:
  void on_message(std::string) override {}
  void on_half_close() override {}
  void on_writable() override {}
  void on_end() override {}
};

// Checks each message, because auth may be enabled while the stream is open.
class AuthenticatedStream : public transport::StreamHandler {
 public:
  AuthenticatedStream(const model::Store& store, transport::CallPtr call,
                      std::unique_ptr<transport::StreamHandler> handler)
      : store_(store), call_(std::move(call)), handler_(std::move(handler)) {}

  void on_message(std::string message) override {
    const model::Error error = authenticate(store_, *call_);
    if (error != model::Error::kNone) return fail(*call_, error);
    handler_->on_message(std::move(message));
  }
  void on_half_close() override { handler_->on_half_close(); }
  void on_writable() override { handler_->on_writable(); }
  void on_end() override { handler_->on_end(); }
  bool wants_pause() override { return handler_->wants_pause(); }

 private:
  const model::Store& store_;
  const transport::CallPtr call_;
  const std::unique_ptr<transport::StreamHandler> handler_;
};

}  // namespace

bool answered_by_learners(std::string_view path, std::string_view message) {
  if (path == "/etcdserverpb.Maintenance/Status") return true;
  if (path == "/etcdserverpb.Maintenance/Snapshot") return true;
  model::RangeRequest range;
  return path == "/etcdserverpb.KV/Range" && model::decode(message, range) && range.serializable;
}

RequestGate::RequestGate(ServiceContext& context, Kind kind, AccessRule access)
    : context_(context), waits_for_leader_(kind == Kind::kWaitingStream), access_(access) {
  for (size_t i = 0; i < kVersions.size(); ++i) {
    counters_[i] =
        &context.metrics.counter("etcd_server_client_requests_total", "Requests by client version.",
                                 {{"type", kind == Kind::kUnary ? "unary" : "stream"},
                                  {"client_api_version", std::string(kVersions[i])}});
  }
}

model::Error RequestGate::admit(const transport::Call& call) const {
  std::string_view version = call.header("client-api-version");
  if (!base::is_utf8(version)) return model::Error::kInvalidClientAPIVersion;
  auto known = std::find(kVersions.begin(), kVersions.end(), version);
  size_t index = known == kVersions.end() ? 0 : static_cast<size_t>(known - kVersions.begin());
  counters_[index]->add();
  const bool needs_leader = !waits_for_leader_ && call.header("hasleader") == "true";
  if (needs_leader && context_.store.status().leader == MemberId()) return model::Error::kNoLeader;
  if (access_ != AccessRule::kAuthenticated) return model::Error::kNone;
  return authenticate(context_.store, call);
}

void add_stream(transport::MethodTable& table, ServiceContext& context, transport::Method method,
                OpenFunction open, RequestGate::Kind kind) {
  const AccessRule access = access_rule(method.path);
  if (access == AccessRule::kAuthenticated) {
    open = [&context, inner = std::move(open)](const transport::CallPtr& call) {
      return std::make_unique<AuthenticatedStream>(context.store, call, inner(call));
    };
  }
  method.open = [&context, gate = RequestGate(context, kind, access), path = method.path,
                 open = std::move(open)](transport::CallPtr call) {
    model::Error error = gate.admit(*call);
    if (context.cluster.is_learner() && !answered_by_learners(path, "")) {
      error = model::Error::kNotSupportedForLearner;
    }
    if (error == model::Error::kNone) return open(std::move(call));
    fail(*call, error);
    return refused_stream();
  };
  table.add(std::move(method));
}

std::unique_ptr<transport::StreamHandler> refused_stream() {
  return std::make_unique<Refused>();
}

}  // namespace keelson::rpc
