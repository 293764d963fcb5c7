#include "shim/lab/accesses.h"

#include <algorithm>
#include <memory>
#include <variant>

#include "api/model/kv_codec.h"
#include "api/proto/rpc.pb.h"

namespace keelson::lab {
namespace {

Access access_of(const model::RangeRequest& range) {
  return {range.range().single() ? Operation::kGet : Operation::kList, std::string(range.key)};
}

Access access_of(const model::PutRequest& put) {
  return {Operation::kUpdate, std::string(put.key)};
}

Access access_of(const model::DeleteRangeRequest& deletion) {
  return {Operation::kDelete, std::string(deletion.key)};
}

template <class Request>
std::vector<Access> single_access(std::string_view message) {
  Request request;
  if (!model::decode(message, request)) return {};
  return {access_of(request)};
}

bool requires_absence(const model::TxnRequest& txn, std::string_view key) {
  return std::ranges::any_of(txn.compare, [key](const model::Compare& compare) {
    const bool is_zero_for_absent_key = compare.target == model::CompareTarget::kVersion ||
                                        compare.target == model::CompareTarget::kCreate ||
                                        compare.target == model::CompareTarget::kMod;
    const bool equals_zero = compare.result == model::CompareResult::kEqual && compare.number == 0;
    return compare.key == key && is_zero_for_absent_key && equals_zero;
  });
}

// The decoder bounds the depth.
void add_accesses(const model::TxnRequest& txn, std::vector<Access>& out) {
  for (const auto* branch : {&txn.success, &txn.failure}) {
    for (const model::RequestOp& op : *branch) {
      if (const auto* range = std::get_if<model::RangeRequest>(&op)) {
        out.push_back(access_of(*range));
      } else if (const auto* put = std::get_if<model::PutRequest>(&op)) {
        out.push_back(access_of(*put));
        if (branch == &txn.success && requires_absence(txn, put->key))
          out.back().operation = Operation::kCreate;
      } else if (const auto* deletion = std::get_if<model::DeleteRangeRequest>(&op)) {
        out.push_back(access_of(*deletion));
      } else if (const auto* nested = std::get_if<std::unique_ptr<model::TxnRequest>>(&op)) {
        add_accesses(**nested, out);
      }
    }
  }
}

bool has_changed_keys(const etcdserverpb::PutResponse&) {
  return true;
}

bool has_changed_keys(const etcdserverpb::DeleteRangeResponse& response) {
  return response.deleted() > 0;
}

bool has_changed_keys(const etcdserverpb::TxnResponse& response) {
  return std::ranges::any_of(response.responses(), [](const etcdserverpb::ResponseOp& op) {
    if (op.has_response_txn()) return has_changed_keys(op.response_txn());
    return op.has_response_put() || has_changed_keys(op.response_delete_range());
  });
}

template <class Response>
std::optional<Revision> commit_of(const std::string& message) {
  Response response;
  if (!response.ParseFromString(message) || !has_changed_keys(response)) return std::nullopt;
  return response.header().revision();
}

Operation operation_of(const mvccpb::Event& event) {
  if (event.type() == mvccpb::Event::DELETE) return Operation::kDelete;
  return event.kv().version() == 1 ? Operation::kCreate : Operation::kUpdate;
}

}  // namespace

std::vector<Access> range_accesses(std::string_view request) {
  return single_access<model::RangeRequest>(request);
}

std::vector<Access> put_accesses(std::string_view request) {
  return single_access<model::PutRequest>(request);
}

std::vector<Access> delete_accesses(std::string_view request) {
  return single_access<model::DeleteRangeRequest>(request);
}

std::vector<Access> txn_accesses(std::string_view request) {
  model::TxnRequest txn;
  if (!model::decode(request, txn)) return {};
  std::vector<Access> out;
  add_accesses(txn, out);
  // kube-apiserver's writes read the key if their comparison fails, which makes them no gets.
  if (std::ranges::any_of(out, is_write, &Access::operation))
    std::erase_if(out, [](const Access& access) { return !is_write(access.operation); });
  return out;
}

std::optional<Revision> put_commit(const std::string& response) {
  return commit_of<etcdserverpb::PutResponse>(response);
}

std::optional<Revision> delete_commit(const std::string& response) {
  return commit_of<etcdserverpb::DeleteRangeResponse>(response);
}

std::optional<Revision> txn_commit(const std::string& response) {
  return commit_of<etcdserverpb::TxnResponse>(response);
}

WatchEvents watch_events(const std::string& response) {
  etcdserverpb::WatchResponse parsed;
  if (!parsed.ParseFromString(response) || parsed.events().empty()) return {};
  WatchEvents out;
  out.is_fragment = parsed.fragment();
  for (const mvccpb::Event& event : parsed.events())
    out.accesses.push_back({operation_of(event), event.kv().key(), event.kv().mod_revision()});
  return out;
}

}  // namespace keelson::lab
