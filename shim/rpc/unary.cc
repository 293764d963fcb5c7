#include "shim/rpc/unary.h"

#include <algorithm>
#include <variant>

#include "api/base/wire.h"
#include "shim/rpc/request_gate.h"

namespace keelson::rpc {

namespace {
bool names_no_key(const model::TxnRequest& txn) {
  const auto empty = [](const model::RequestOp& op) {
    const auto* nested = std::get_if<std::unique_ptr<model::TxnRequest>>(&op);
    return nested != nullptr && names_no_key(**nested);
  };
  return txn.compare.empty() && std::ranges::all_of(txn.success, empty) &&
         std::ranges::all_of(txn.failure, empty);
}
}  // namespace

model::Error credential_error(const auth::Identity& identity, const model::Command& command) {
  if (identity.error != model::Error::kUserEmpty) return identity.error;
  const auto* txn = std::get_if<model::TxnRequest>(&command.body);
  return txn != nullptr && names_no_key(*txn) ? model::Error::kNone : identity.error;
}

bool well_formed(std::string_view message) {
  base::wire::Reader reader(message);
  while (reader.next()) {
  }
  return reader.ok();
}

void add_unary(transport::MethodTable& table, ServiceContext& context, MethodPath path,
               UnaryFunction run, bool (*lists)(std::string_view message)) {
  transport::Method method;
  method.may_list = lists;
  method.path = path.text();
  method.unary = [&context, run = std::move(run),
                  gate = RequestGate(context, RequestGate::Kind::kUnary, path)](
                     transport::CallPtr call, std::string message) {
    const model::Error error = gate.admit(*call, message);
    if (error != model::Error::kNone) [[unlikely]]
      return fail(*call, error);
    if (const auth::Identity known = gate.identify(*call); known.accepted()) [[likely]]
      return run(context, std::move(call), std::move(message), known);
    const size_t bytes = message.size();
    gate.resolve(
        call, bytes,
        [&context, run, call, held = std::move(message)](const auth::Identity& identity) mutable {
          run(context, std::move(call), std::move(held), identity);
        });
  };
  table.add(std::move(method));
}

}  // namespace keelson::rpc
