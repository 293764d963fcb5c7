// Auth at apply: the permission check of commands on keys, and changes of the auth state.
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "api/base/check.h"
#include "backends/engine/state_machine.h"

namespace keelson::engine {

using model::Error;

namespace {

// A visitor of commands and of the operations of a transaction. Returns the first error.
class PermissionCheck {
 public:
  PermissionCheck(const AuthState& auth, const LeaseTable& leases, const model::Caller& caller)
      : auth_(auth), leases_(leases), caller_(caller) {}

  Error operator()(const model::RangeRequest& request) const { return read(request.range()); }

  Error operator()(const model::PutRequest& request) const {
    const model::KeyRange key{request.key, {}};
    Error error = write(key);
    if (error == Error::kNone) error = use_lease(request.lease);
    return error == Error::kNone && request.prev_kv ? read(key) : error;
  }

  Error operator()(const model::DeleteRangeRequest& request) const {
    const Error error = write(request.range());
    return error == Error::kNone && request.prev_kv ? read(request.range()) : error;
  }

  // Both branches count, whichever is taken.
  Error operator()(const model::TxnRequest& txn) const {
    for (const model::Compare& compare : txn.compare) {
      if (const Error error = read(compare.range()); error != Error::kNone) return error;
    }
    for (const auto* branch : {&txn.success, &txn.failure}) {
      for (const model::RequestOp& op : *branch) {
        if (const Error error = std::visit(*this, op); error != Error::kNone) return error;
      }
    }
    return Error::kNone;
  }
  Error operator()(const std::unique_ptr<model::TxnRequest>& txn) const { return (*this)(*txn); }

  Error operator()(const model::LeaseRevokeRequest& request) const { return use_lease(request.id); }

  // etcd checks compactions, lease grants, alarms and membership only before it proposes them.
  template <class Other>
  Error operator()(const Other&) const {
    return Error::kNone;
  }

 private:
  Error read(const model::KeyRange& range) const {
    return auth_.check_range(caller_, Access::kRead, range);
  }
  Error write(const model::KeyRange& range) const {
    return auth_.check_range(caller_, Access::kWrite, range);
  }
  Error use_lease(LeaseId id) const {
    if (!leases_.contains(id) || auth_.check_admin(caller_) == Error::kNone) return Error::kNone;
    for (const std::string& key : leases_.keys(id)) {
      if (const Error error = write({key, {}}); error != Error::kNone) return error;
    }
    return Error::kNone;
  }

  const AuthState& auth_;
  const LeaseTable& leases_;
  const model::Caller& caller_;
};

// Only a member that authenticates its clients proposes these.
bool shows_auth_in_use(const model::Command& command) {
  const model::Command::Body& body = command.body;
  if (std::holds_alternative<model::AuthRequest>(body)) return true;
  return !command.caller.user.empty() && (std::holds_alternative<model::PutRequest>(body) ||
                                          std::holds_alternative<model::TxnRequest>(body) ||
                                          std::holds_alternative<model::DeleteRangeRequest>(body));
}

}  // namespace

Error StateMachine::check_permission(const model::Command& command) {
  if (tables_->unchecked_writes) {
    if (!shows_auth_in_use(command)) return Error::kNone;
    auto tables = std::make_shared<Tables>(*tables_);
    tables->unchecked_writes = false;
    tables_ = std::move(tables);
  }
  return std::visit(PermissionCheck(*tables_->auth, leases_, command.caller), command.body);
}

Error StateMachine::apply_auth(const model::AuthRequest& request, const model::Caller& caller) {
  AuthArguments arguments;
  KEELSON_CHECK(decode(request, arguments), "a malformed auth request was proposed");
  if (request.kind == model::AuthRequest::Kind::kAuthenticate) {
    return tables_->auth->check_login(arguments.name);
  }
  if (const Error error = tables_->auth->check_admin(caller); error != Error::kNone) return error;
  auto auth = std::make_shared<AuthState>(*tables_->auth);
  if (const Error error = auth->apply(request.kind, arguments); error != Error::kNone) return error;
  auto tables = std::make_shared<Tables>(*tables_);
  tables->auth = std::move(auth);
  tables_ = std::move(tables);
  return Error::kNone;
}

}  // namespace keelson::engine
