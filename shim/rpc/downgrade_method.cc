#include "shim/rpc/downgrade_method.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/base/version.h"
#include "api/proto/rpc.pb.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/typed_method.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using base::Version;
using model::Error;
using transport::CallPtr;
namespace pb = etcdserverpb;

// "3.6" or "3.6.1", of which the last number does not count.
std::optional<Version> read_target(std::string text) {
  if (std::ranges::count(text, '.') == 1) text += ".0";
  const size_t last = text.rfind('.');
  const std::string_view patch = std::string_view(text).substr(last + 1);
  const bool number = !patch.empty() && patch.find_first_not_of("0123456789") == patch.npos;
  if (last == text.npos || std::ranges::count(text, '.') != 2 || !number) return std::nullopt;
  return base::parse_version(text);
}

// Responds with the cluster version as major.minor.
void respond_downgrade(ServiceContext& context, transport::Call& call) {
  const model::StoreStatus status = context.store.status();
  const std::string version = context.cluster.cluster_version();
  auto response = make_response<pb::DowngradeResponse>(context, status.revision, status.term);
  response.set_version(version.substr(0, version.rfind('.')));
  respond(call, response);
}

// After a barrier.
Error check_downgrade(ServiceContext& context, const Version& target) {
  const std::optional<Version> now = base::parse_version(context.cluster.cluster_version());
  if (!now) return Error::kClusterVersionUnavailable;
  if (target != Version{now->major, now->minor - 1}) return Error::kInvalidDowngradeTargetVersion;
  return context.cluster.downgrade().enabled ? Error::kDowngradeInProcess : Error::kNone;
}

void propose_downgrade(ServiceContext& context, CallPtr call, const std::optional<Version>& to) {
  model::Command command;
  command.requester = call;
  // A cancel keeps the target, which etcd ignores: it tells the leader to restore the version.
  command.storage =
      std::make_unique<std::string>(to ? to->text() : context.cluster.downgrade().target);
  command.body = model::DowngradeInfoSetRequest{to.has_value(), *command.storage};
  context.store.propose(std::move(command),
                        [&context, call = std::move(call)](const model::Reply& reply) {
                          if (reply.error != Error::kNone) return fail(*call, reply.error);
                          respond_downgrade(context, *call);
                        });
}

// Where nothing is to be cancelled etcd says that it was.
void cancel(ServiceContext& context, CallPtr call) {
  context.store.read_barrier([&context, call = std::move(call)](Error error) {
    // etcd reports success here too, although the downgrade stays enabled.
    if (error != Error::kNone) return fail(*call, error);
    if (context.cluster.downgrade().enabled) return propose_downgrade(context, call, std::nullopt);
    respond_downgrade(context, *call);
  });
}

void downgrade(ServiceContext& context, CallPtr call, const pb::DowngradeRequest& request) {
  if (request.action() == pb::DowngradeRequest::CANCEL) return cancel(context, std::move(call));
  const bool enable = request.action() == pb::DowngradeRequest::ENABLE;
  if (!enable && request.action() != pb::DowngradeRequest::VALIDATE) {
    return fail(*call, Error::kUnknownMethodAction);
  }
  const std::optional<Version> target = read_target(request.version());
  if (!target) return fail(*call, Error::kWrongDowngradeVersionFormat);
  context.store.read_barrier([&context, enable, target, call = std::move(call)](Error error) {
    if (error == Error::kNone) error = check_downgrade(context, *target);
    if (error != Error::kNone) return fail(*call, error);
    if (enable) return propose_downgrade(context, call, target);
    respond_downgrade(context, *call);
  });
}
}  // namespace

void add_downgrade_method(transport::MethodTable& table, ServiceContext& context) {
  add_unary(table, context, "/etcdserverpb.Maintenance/Downgrade", typed<downgrade>);
}

}  // namespace keelson::rpc
