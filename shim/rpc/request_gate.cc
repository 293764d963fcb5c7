#include "shim/rpc/request_gate.h"

#include <algorithm>
#include <utility>

#include "api/base/utf8.h"
#include "api/model/kv_codec.h"
#include "shim/auth/authenticator.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/gated_stream.h"
#include "shim/rpc/watch_service.h"

namespace keelson::rpc {

namespace {

class Refused : public transport::StreamHandler {
 public:
  void on_message(std::string) override {}
  void on_half_close() override {}
  void on_writable() override {}
  void on_end() override {}
};

bool checks_credentials(AccessRule rule) {
  return rule != AccessRule::kPublic && rule != AccessRule::kDelegated;
}

auth::Requirement requirement_of(AccessRule rule) {
  if (rule == AccessRule::kOptional) return auth::Requirement::kNothing;
  return rule == AccessRule::kRoot ? auth::Requirement::kRoot : auth::Requirement::kUser;
}

// Methods that act on the whole cluster. Unlike with requests on keys, the store does not notice if
// their token was revoked by a change that this member had not applied yet.
bool administers_cluster(MethodPath method) {
  const std::string_view path = method.text();
  if (path.starts_with("/etcdserverpb.Auth/")) return method.rule() != AccessRule::kOptional;
  if (path.starts_with("/etcdserverpb.Cluster/")) return method.rule() == AccessRule::kRoot;
  return path == "/etcdserverpb.KV/Compact" || path == "/etcdserverpb.Maintenance/Alarm" ||
         path == "/etcdserverpb.Maintenance/MoveLeader" ||
         path == "/etcdserverpb.Maintenance/Downgrade";
}

bool is_serializable(std::string_view message) {
  model::RangeRequest range;
  return model::decode(message, range) && range.serializable;
}

// What a member without a vote answers by itself, of etcd's methods: Status, serializable ranges,
// snapshots and Defragment, and the logins that those need.
bool answered_by_learners(std::string_view path, std::string_view message) {
  if (path == "/etcdserverpb.Maintenance/Status") return true;
  if (path == "/etcdserverpb.Maintenance/Snapshot") return true;
  if (path == "/etcdserverpb.Maintenance/Defragment") return true;  // a standby's file grows too
  if (path.starts_with("/keelson.Encryption/")) return true;  // a learner has encrypted files too
  if (path.starts_with("/keelson.Diagnostics/") || path == "/keelson.Backup/Now") return true;
  return path == "/etcdserverpb.Auth/Authenticate" ||
         (path == "/etcdserverpb.KV/Range" && is_serializable(message));
}

}  // namespace

RequestGate::RequestGate(ServiceContext& context, Kind kind, MethodPath path)
    : context_(context),
      waits_for_leader_(kind == Kind::kWaitingStream),
      path_(path.text()),
      access_(path.rule()),
      administers_(administers_cluster(path)) {
  for (size_t i = 0; i < kVersions.size(); ++i) {
    counters_[i] =
        &context.metrics.counter("etcd_server_client_requests_total", "Requests by client version.",
                                 {{"type", kind == Kind::kUnary ? "unary" : "stream"},
                                  {"client_api_version", std::string(kVersions[i])}});
  }
}

model::Error RequestGate::admit(const transport::Call& call, std::string_view message) const {
  std::string_view version = call.header("client-api-version");
  if (!base::is_utf8(version)) return model::Error::kInvalidClientAPIVersion;
  auto known = std::find(kVersions.begin(), kVersions.end(), version);
  size_t index = known == kVersions.end() ? 0 : static_cast<size_t>(known - kVersions.begin());
  counters_[index]->add();
  if (context_.cluster.is_learner() && !answered_by_learners(path_, message)) [[unlikely]]
    return model::Error::kNotSupportedForLearner;
  if (context_.store.differs_from_quorum() && !serves_inspection(message)) [[unlikely]]
    return model::Error::kDiffersFromQuorum;
  const bool needs_leader = !waits_for_leader_ && call.header("hasleader") == "true";
  if (needs_leader && context_.store.status().leader == MemberId()) return model::Error::kNoLeader;
  return model::Error::kNone;
}

bool RequestGate::serves_inspection(std::string_view message) const {
  static constexpr std::string_view kPaths[] = {
      "/etcdserverpb.Maintenance/Snapshot", "/etcdserverpb.Maintenance/Hash",
      "/etcdserverpb.Maintenance/HashKV",   "/etcdserverpb.Maintenance/Defragment",
      "/keelson.Encryption/Verify",         "/keelson.Diagnostics/Inspect",
      "/etcdserverpb.Auth/Authenticate"};
  if (path_ == "/etcdserverpb.KV/Range" || path_ == "/etcdserverpb.KV/RangeStream")
    return is_serializable(message);
  return reports_status() || std::ranges::find(kPaths, path_) != std::end(kPaths) ||
         path_.starts_with("/grpc.health.v1.Health/");
}

auth::Identity RequestGate::identify(const transport::Call& call) const {
  if (!checks_credentials(access_)) return {};
  auth::Identity identity = rpc::identify(context_, call, requirement_of(access_));
  if (must_confirm(call)) identity.ahead = true;
  return identity;
}

bool RequestGate::must_confirm(const transport::Call& call) const {
  return administers_ && context_.store.auth_required() && credentials_of(call).token;
}

bool RequestGate::needs_identity(std::string_view message) const {
  if (path_ != "/etcdserverpb.Watch/Watch") return true;
  WatchRequest request;
  return !decode(message, request) || request.kind == WatchRequest::Kind::kCreate;
}

bool RequestGate::reports_status() const {
  static constexpr std::string_view kPaths[] = {
      "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Cluster/MemberList",
      "/keelson.Encryption/Status", "/keelson.Diagnostics/Doctor"};
  return std::ranges::find(kPaths, path_) != std::end(kPaths);
}

void RequestGate::resolve(const transport::CallPtr& call, size_t bytes,
                          absl::AnyInvocable<void(const auth::Identity&) &&> proceed) const {
  auto decide = [call, rule = access_,
                 proceed = std::move(proceed)](const auth::Identity& identity) mutable {
    const model::Error error = identity.error;
    const bool handler_reports =
        rule == AccessRule::kKeys &&
        (error == model::Error::kUserEmpty || error == model::Error::kInvalidAuthToken);
    if (error != model::Error::kNone && !handler_reports) return fail(*call, error);
    std::move(proceed)(identity);
  };
  if (context_.authenticator == nullptr) return decide(identify(*call));
  auth::Credentials credentials = credentials_of(*call);
  credentials.status_only = reports_status();
  context_.authenticator->resolve(credentials, requirement_of(access_), bytes, std::move(decide),
                                  must_confirm(*call));
}

void add_stream(transport::MethodTable& table, ServiceContext& context, const StreamMethod& stream,
                OpenFunction open) {
  transport::Method method;
  method.path = stream.path.text();
  method.client_streaming = stream.client_streaming;
  method.server_streaming = stream.server_streaming;
  method.endless = stream.endless;
  method.open = [gate = RequestGate(context, stream.kind, stream.path), path = stream.path,
                 open = std::move(open)](
                    const transport::CallPtr& call) -> std::unique_ptr<transport::StreamHandler> {
    const model::Error error = gate.admit(*call, "");
    if (error != model::Error::kNone) {
      fail(*call, error);
      return std::make_unique<Refused>();
    }
    return checks_credentials(path.rule()) ? gated_stream(gate, call, open(call)) : open(call);
  };
  table.add(std::move(method));
}

}  // namespace keelson::rpc
