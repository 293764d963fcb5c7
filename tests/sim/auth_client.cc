#include "tests/sim/auth_client.h"

#include <chrono>
#include <memory>
#include <utility>

#include "api/proto/rpc.pb.h"
#include "tests/sim/call.h"

namespace keelson::sim {

namespace {
// Other errors, such as timeouts, say nothing about the rules.
bool is_decision(model::Error error) {
  using enum model::Error;
  for (const model::Error each :
       {kNone, kUserEmpty, kPermissionDenied, kAuthOldRevision, kUserNotFound, kRoleNotFound,
        kUserAlreadyExist, kRoleAlreadyExist, kRoleNotGranted, kPermissionNotGranted,
        kRootUserNotExist, kRootRoleNotExist, kInvalidAuthMgmt}) {
    if (error == each) return true;
  }
  return false;
}

template <class Request, class Fill>
std::string encoded(const Fill& fill) {
  Request request;
  fill(request);
  return request.SerializeAsString();
}
}  // namespace

void AuthClient::next() {
  if (stopped_) return;
  if (Machine* machine = world_.any_up(random_)) {
    machine->arrive(
        [this, machine] { random_.chance(30) ? change(*machine) : access_key(*machine); });
  }
  const uint64_t longest = random_.chance(50) ? 1 : 120;
  world_.time.after(std::chrono::milliseconds(random_.between(0, longest)), [this] { next(); });
}

// Anonymous, with a certificate, or with a token of the current or an outdated revision.
model::Caller AuthClient::caller() {
  if (random_.chance(10)) return {};
  const uint64_t now = checker_.current().revision;
  return {.user = pick({"anna", "bert"}),
          .auth_revision = pick({now, now, now - 1, model::kAnyAuthRevision})};
}

std::string AuthClient::message_for(model::AuthRequest::Kind kind, const char* user,
                                    const char* role) {
  using enum model::AuthRequest::Kind;
  namespace pb = etcdserverpb;
  const auto set_login = [&](auto& request) {
    request.set_name(user);
    request.set_hashedpassword(std::to_string(random_.between(1000, 9999)));  // valid base64
  };
  switch (kind) {
    case kUserAdd:
      return encoded<pb::AuthUserAddRequest>(set_login);
    case kUserChangePassword:
      return encoded<pb::AuthUserChangePasswordRequest>(set_login);
    case kUserDelete:
      return encoded<pb::AuthUserDeleteRequest>([&](auto& request) { request.set_name(user); });
    case kUserGrantRole:
    case kUserRevokeRole:  // has the same fields
      return encoded<pb::AuthUserGrantRoleRequest>([&](auto& request) {
        request.set_user(user);
        request.set_role(role);
      });
    case kRoleAdd:
    case kRoleDelete:  // likewise
      return encoded<pb::AuthRoleAddRequest>([&](auto& request) { request.set_name(role); });
    case kRoleGrantPermission:
      return encoded<pb::AuthRoleGrantPermissionRequest>([&](auto& request) {
        request.set_name(role);
        request.mutable_perm()->set_key(pick({"k0", "k1"}));
        request.mutable_perm()->set_permtype(
            static_cast<authpb::Permission::Type>(random_.below(3)));
      });
    case kRoleRevokePermission:
      return encoded<pb::AuthRoleRevokePermissionRequest>([&](auto& request) {
        request.set_role(role);
        request.set_key(pick({"k0", "k1"}));
      });
    default:
      return "";
  }
}

void AuthClient::change(Machine& machine) {
  using enum model::AuthRequest::Kind;
  auto kind = random_.chance(75)
                  ? pick({kEnable, kUserAdd, kRoleAdd, kUserGrantRole, kRoleGrantPermission})
                  : pick({kDisable, kUserDelete, kRoleDelete, kUserRevokeRole,
                          kRoleRevokePermission, kUserChangePassword});
  const char* user = pick({"anna", "bert"});
  const char* role = pick({"r1", "r2"});
  const auto& users = checker_.current().users;
  if (!users.contains("root") || users.at("root").roles.empty()) {
    kind = users.contains("root") ? kUserGrantRole : kUserAdd;
    user = role = "root";
  }
  model::Command command;
  command.storage = std::make_unique<std::string>(message_for(kind, user, role));
  command.body = model::AuthRequest{kind, *command.storage};
  command.caller = random_.chance(90) ? world_.caller : caller();
  auto done = [this, since = checker_.position(),
               identity = AuthChecker::identity_of(command)](const model::Reply& reply) {
    world_.trace.note("auth change", {static_cast<int64_t>(reply.error)});
    if (is_decision(reply.error))
      checker_.check_command(since, identity, reply.error == model::Error::kNone);
  };
  machine.store().propose(std::move(command), std::move(done));
}

void AuthClient::access_key(Machine& machine) {
  const auto call = std::make_shared<Call>();
  call->kind = pick({Call::Kind::kGet, Call::Kind::kPut});
  call->key = pick({"k0", "k1"});
  call->caller = caller();
  call->floor = world_.truth.latest();
  if (call->writes()) call->value = std::to_string(world_.truth.begin_write());
  const auto check = [this, call, since = checker_.position()](const model::Reply& reply) {
    world_.trace.note("user request", {static_cast<int64_t>(reply.error)}, call->value);
    if (!is_decision(reply.error)) return;
    const bool succeeded = reply.error == model::Error::kNone;
    if (call->writes()) {
      checker_.check_command(since, call->value, succeeded);
    } else {
      checker_.check_read(since, call->caller, call->key, succeeded);
    }
    const std::string fault = succeeded ? contradiction(world_.truth, *call, reply) : "";
    if (!fault.empty()) world_.trace.fault(fault);
  };
  put_to(machine.store(), *call, [&machine, check](const model::Reply& reply) {
    machine.send(std::chrono::milliseconds(1), [check, reply] { check(reply); });
  });
}

}  // namespace keelson::sim
