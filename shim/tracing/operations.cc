#include "shim/tracing/operations.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "api/model/kv_codec.h"
#include "shim/rpc/watch_service.h"

namespace keelson::tracing {

namespace {

using Operations = std::vector<model::RequestOp>;

Span range_stream_span(const model::RangeRequest& request) {
  return {"range_streaming",
          {{"range_begin", span_text(request.key)},
           {"range_end", span_text(request.range_end)},
           {"rev", request.revision},
           {"limit", request.limit},
           {"count_only", request.count_only}}};
}

Span range_span(const model::RangeRequest& request) {
  Span span = range_stream_span(request);
  span.name = "range";
  span.attributes.push_back({"keys_only", request.keys_only});
  return span;
}

Span put_span(const model::PutRequest& request) {
  return {"put", {{"key", span_text(request.key)}}};
}

Span delete_span(const model::DeleteRangeRequest& request) {
  return {"delete_range",
          {{"range_begin", span_text(request.key)}, {"range_end", span_text(request.range_end)}}};
}

std::string_view first_key(const Operations& operations) {
  for (const model::RequestOp& operation : operations) {
    if (const auto* range = std::get_if<model::RangeRequest>(&operation)) return range->key;
    if (const auto* put = std::get_if<model::PutRequest>(&operation)) return put->key;
    if (const auto* remove = std::get_if<model::DeleteRangeRequest>(&operation)) return remove->key;
  }
  return "";
}

std::string first_type(const Operations& operations) {
  constexpr std::array kNames = {"", "range", "put", "delete_range", "txn"};
  static_assert(kNames.size() == std::variant_size_v<model::RequestOp>);
  return operations.empty() ? "" : kNames[operations.front().index()];
}

int64_t first_lease(const Operations& operations) {
  for (const model::RequestOp& operation : operations) {
    if (const auto* put = std::get_if<model::PutRequest>(&operation)) return put->lease;
  }
  return -1;
}

bool only_ranges(const Operations& operations) {
  return std::ranges::all_of(operations, [](const model::RequestOp& operation) {
    return std::holds_alternative<model::RangeRequest>(operation);
  });
}

Span txn_span(const model::TxnRequest& request) {
  return {"txn",
          {{"compare_first_key", span_text(request.compare.empty() ? "" : request.compare[0].key)},
           {"success_first_key", span_text(first_key(request.success))},
           {"success_first_type", first_type(request.success)},
           {"success_first_lease", first_lease(request.success)},
           {"compare_len", std::ssize(request.compare)},
           {"success_len", std::ssize(request.success)},
           {"failure_len", std::ssize(request.failure)},
           {"read_only", only_ranges(request.success) && only_ranges(request.failure)}}};
}

Span compact_span(const model::CompactionRequest& request) {
  return {"compact", {{"is_physical", request.physical}, {"rev", request.revision}}};
}

Span grant_span(const model::LeaseGrantRequest& request) {
  return {"lease_grant", {{"id", request.id}, {"ttl", request.ttl}}};
}

Span revoke_span(const model::LeaseRevokeRequest& request) {
  return {"lease_revoke", {{"id", request.id}}};
}

// A keep-alive request has the same encoding as a revoke request.
Span renew_span(const model::LeaseRevokeRequest& request) {
  return {"lease_renew", {{"id", request.id}}};
}

std::optional<Span> watch_span(std::string_view message) {
  rpc::WatchRequest request;
  if (!rpc::decode(message, request) || request.kind != rpc::WatchRequest::Kind::kCreate) {
    return std::nullopt;
  }
  const auto& create = request.create;
  return Span{"watch",
              {{"key", span_text(create.key)},
               {"range_end", span_text(create.end)},
               {"start_rev", create.start},
               {"progress_notify", create.progress_notify},
               {"prev_kv", create.view.prev_kv},
               {"fragment", create.fragment}}};
}

template <class Request>
std::optional<Span> decoded(std::string_view message, Span (*describe)(const Request&)) {
  Request request;
  if (!model::decode(message, request)) return std::nullopt;
  return describe(request);
}

}  // namespace

std::optional<Span> operation_span(std::string_view path, std::string_view message) {
  if (path == "/etcdserverpb.KV/Range") return decoded(message, range_span);
  if (path == "/etcdserverpb.KV/RangeStream") return decoded(message, range_stream_span);
  if (path == "/etcdserverpb.KV/Put") return decoded(message, put_span);
  if (path == "/etcdserverpb.KV/DeleteRange") return decoded(message, delete_span);
  if (path == "/etcdserverpb.KV/Txn") return decoded(message, txn_span);
  if (path == "/etcdserverpb.KV/Compact") return decoded(message, compact_span);
  if (path == "/etcdserverpb.Lease/LeaseGrant") return decoded(message, grant_span);
  if (path == "/etcdserverpb.Lease/LeaseRevoke") return decoded(message, revoke_span);
  if (path == "/etcdserverpb.Lease/LeaseKeepAlive") return decoded(message, renew_span);
  if (path == "/etcdserverpb.Watch/Watch") return watch_span(message);
  return std::nullopt;
}

}  // namespace keelson::tracing
