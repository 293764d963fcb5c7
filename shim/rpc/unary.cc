#include "shim/rpc/unary.h"

#include "api/base/wire.h"
#include "shim/rpc/request_gate.h"

namespace keelson::rpc {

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
  method.unary = [&context, run = std::move(run), path,
                  gate = RequestGate(context, RequestGate::Kind::kUnary, path.rule())](
                     transport::CallPtr call, std::string message) {
    model::Error error = gate.admit(*call);
    if (context.cluster.is_learner() && !answered_by_learners(path.text(), message)) [[unlikely]]
      error = model::Error::kNotSupportedForLearner;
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
