#include "backends/state/engine/write_memory.h"

#include <algorithm>
#include <memory>
#include <variant>

namespace keelson::engine {
namespace {

constexpr int64_t kBytesPerTombstone = 256;  // with its event

// Adds up what `measure` says of each range: whether it is deleted, and how it is returned.
template <class Measure>
struct Sum {
  int64_t operator()(const model::PutRequest& put) const {
    return put.prev_kv ? measure(returning({put.key, {}}), false) : 0;
  }
  int64_t operator()(const model::DeleteRangeRequest& deletion) const {
    model::RangeRequest previous = returning(deletion.range());
    previous.count_only = !deletion.prev_kv;
    return deletion.range().single() && !deletion.prev_kv ? 0 : measure(previous, true);
  }
  int64_t operator()(const model::RangeRequest& range) const { return measure(range, false); }
  int64_t operator()(const model::TxnRequest& txn) const {
    return std::max((*this)(txn.success), (*this)(txn.failure));
  }
  int64_t operator()(const std::unique_ptr<model::TxnRequest>& txn) const { return (*this)(*txn); }
  int64_t operator()(const std::vector<model::RequestOp>& ops) const {
    int64_t sum = 0;
    for (const model::RequestOp& op : ops) sum += std::visit(*this, op);
    return sum;
  }
  int64_t operator()(const auto&) const { return 0; }

  static model::RangeRequest returning(model::KeyRange range) {
    model::RangeRequest request;
    request.key = range.key;
    request.range_end = range.end;
    return request;
  }

  Measure measure;
};

int64_t response_bytes(const Snapshot& state, const model::RangeRequest& request) {
  Revision revision = 0;
  if (request.count_only ||
      resolve_revision(state, request.revision, revision) != model::Error::kNone)
    return 0;
  absl::InlinedVector<const model::Record*, 4> records;
  collect(state, request.range(), revision, request.limit > 0 ? request.limit : SIZE_MAX, records);
  size_t bytes = 0;
  for (const model::Record* record : records) bytes += encoded_size(*record, columns_of(request));
  return static_cast<int64_t>(bytes);
}

}  // namespace

bool may_need_memory(const model::Command& command) {
  const auto one = [](const model::RangeRequest&, bool) { return 1; };
  return std::visit(Sum<decltype(one)>{one}, command.body) > 0;
}

int64_t write_memory(const Snapshot& state, const model::Command& command) {
  const int64_t copies = std::holds_alternative<model::TxnRequest>(command.body) ? 2 : 1;
  const auto bytes = [&](const model::RangeRequest& request, bool deletes) {
    const int64_t tombstones = deletes ? count_at(state, request.range(), state.revision) : 0;
    return copies * response_bytes(state, request) + tombstones * kBytesPerTombstone;
  };
  return std::visit(Sum<decltype(bytes)>{bytes}, command.body);
}

}  // namespace keelson::engine
