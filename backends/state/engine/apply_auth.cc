// Auth at apply: the permission check of commands on keys, and changes of the auth state.
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "api/base/check.h"
#include "backends/state/engine/permission_check.h"
#include "backends/state/engine/state_machine.h"

namespace keelson::engine {

using model::Error;

namespace {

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
