#include "shim/rpc/downgrade_method.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/base/utf8.h"
#include "api/base/version.h"
#include "api/base/wire.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using base::Version;
using model::Error;
using transport::CallPtr;
namespace wire = base::wire;

enum Action : int32_t { kValidate = 0, kEnable = 1, kCancel = 2 };

// "3.6" or "3.6.1", of which the last number does not count.
std::optional<Version> read_target(std::string text) {
  if (std::ranges::count(text, '.') == 1) text += ".0";
  const size_t last = text.rfind('.');
  const std::string_view patch = std::string_view(text).substr(last + 1);
  const bool number = !patch.empty() && patch.find_first_not_of("0123456789") == patch.npos;
  if (last == text.npos || std::ranges::count(text, '.') != 2 || !number) return std::nullopt;
  return base::parse_version(text);
}

// DowngradeResponse{header 1, version 2}: the cluster's, without its patch.
void respond_downgrade(ServiceContext& context, transport::Call& call) {
  const model::StoreStatus status = context.store.status();
  const std::string version = context.cluster.cluster_version();
  std::string out;
  append_header(out, context, status.revision, status.term);
  wire::append_bytes(out, 2, version.substr(0, version.rfind('.')));
  answer_bytes(call, std::move(out));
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

// DowngradeRequest{action 1, version 2}.
void downgrade(ServiceContext& context, CallPtr call, std::string message) {
  int32_t action = 0;
  bool text = true;
  std::string version;
  wire::Reader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) action = reader.int32();
    if (reader.field() != 2) continue;
    version = reader.bytes();
    text = text && base::is_utf8(version);
  }
  if (!reader.ok()) return fail(*call, Error::kMalformedRequest);
  if (!text) return fail(*call, Error::kRequestNotUtf8);
  if (action == kCancel) return cancel(context, std::move(call));
  if (action != kValidate && action != kEnable) return fail(*call, Error::kUnknownMethodAction);
  const std::optional<Version> target = read_target(std::move(version));
  if (!target) return fail(*call, Error::kWrongDowngradeVersionFormat);
  context.store.read_barrier([&context, action, target, call = std::move(call)](Error error) {
    if (error == Error::kNone) error = check_downgrade(context, *target);
    if (error != Error::kNone) return fail(*call, error);
    if (action == kEnable) return propose_downgrade(context, call, target);
    respond_downgrade(context, *call);
  });
}
}  // namespace

void add_downgrade_method(transport::MethodTable& table, ServiceContext& context) {
  add_unary(table, context, "/etcdserverpb.Maintenance/Downgrade", downgrade);
}

}  // namespace keelson::rpc
