#include "shim/rpc/kv_service.h"

#include <memory>
#include <string>
#include <utility>

#include "api/model/kv_codec.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/kv_checks.h"
#include "shim/rpc/may_list.h"
#include "shim/rpc/range_stream.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using model::Error;
using transport::CallPtr;

// A Range that waits for a barrier or the disk, and what it points to.
struct WaitingRange {
  std::string keys;
  auth::Identity identity;
  model::Caller caller;
  model::RangeRequest request;
};

void range_later(ServiceContext& context, CallPtr call, const model::RangeRequest& decoded,
                 const auth::Identity& identity, model::Store::Wait wait) {
  auto waiting = std::make_unique<WaitingRange>();
  waiting->keys.append(decoded.key).append(decoded.range_end);
  waiting->identity = identity;
  waiting->caller = waiting->identity.caller(&call->peer());
  model::RangeRequest& request = waiting->request = decoded;
  request.key = std::string_view(waiting->keys).substr(0, decoded.key.size());
  request.range_end = std::string_view(waiting->keys).substr(decoded.key.size());
  request.caller = &waiting->caller;
  auto done = [&context, call = std::move(call), keep = std::move(waiting)](model::Reply reply) {
    answer(*call, context, std::move(reply));
  };
  if (wait == model::Store::Wait::kDisk)
    return context.store.range_from_disk(request, std::move(done));
  context.store.range(request, std::move(done));
}

void range(ServiceContext& context, CallPtr call, std::string message,
           const auth::Identity& identity) {
  model::RangeRequest request;
  if (!model::decode(message, request)) return fail(*call, Error::kMalformedRequest);
  if (Error error = check(request); error != Error::kNone) return fail(*call, error);
  if (identity.error != Error::kNone) return fail(*call, identity.error);
  const model::Caller caller = identity.caller(&call->peer());
  request.caller = &caller;
  model::Reply reply;
  const model::Store::Wait wait = context.store.range_now(request, reply);
  if (wait != model::Store::Wait::kNothing)
    return range_later(context, std::move(call), request, identity, wait);
  answer(*call, context, std::move(reply));
}

template <class Request>
Error check_alone(const Request& request, const ServiceContext&) {
  return check(request);
}

Error check_txn(const model::TxnRequest& request, const ServiceContext& context) {
  return check(request, context.limits.max_txn_ops);
}
}  // namespace

void add_kv_methods(transport::MethodTable& table, ServiceContext& context) {
  add_unary(table, context, "/etcdserverpb.KV/Range", range, may_list<model::RangeRequest>);
  add_unary(table, context, "/etcdserverpb.KV/Put", propose<model::PutRequest, check_alone>);
  add_unary(table, context, "/etcdserverpb.KV/DeleteRange",
            propose<model::DeleteRangeRequest, check_alone>, may_list<model::DeleteRangeRequest>);
  add_unary(table, context, "/etcdserverpb.KV/Txn", propose<model::TxnRequest, check_txn>,
            may_list<model::TxnRequest>);
  add_unary(table, context, "/etcdserverpb.KV/Compact",
            propose<model::CompactionRequest, no_check>);
  add_range_stream_method(table, context);
}

}  // namespace keelson::rpc
