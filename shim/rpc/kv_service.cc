#include "shim/rpc/kv_service.h"

#include <string>
#include <utility>

#include "api/model/kv_codec.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/kv_checks.h"
#include "shim/rpc/may_list.h"
#include "shim/rpc/range_stream.h"
#include "shim/rpc/scheduled.h"
#include "shim/rpc/unary.h"

namespace keelson::rpc {

namespace {
using model::Error;
using transport::CallPtr;

void range(ServiceContext& context, CallPtr call, std::string message,
           const auth::Identity& identity) {
  model::RangeRequest request;
  if (!model::decode(message, request)) return fail(*call, Error::kMalformedRequest);
  if (Error error = check(request); error != Error::kNone) return fail(*call, error);
  if (identity.error != Error::kNone) return fail(*call, identity.error);
  schedule_range(context, std::move(call), request, identity);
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
