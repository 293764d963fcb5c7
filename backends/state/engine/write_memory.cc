#include "backends/state/engine/write_memory.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <variant>
#include <vector>

namespace keelson::engine {
namespace {

constexpr int64_t kTombstoneOverhead = 160;  // with its event

// What an operation does with the records of a range.
enum class Use : uint8_t { kReturn, kCopy, kDelete };

// Adds up measure(range, use) over a command.
template <class Measure>
struct Sum {
  int64_t operator()(const model::PutRequest& put) const {
    return (put.prev_kv ? of({put.key, {}}, Use::kReturn) : 0) +
           (put.ignore_value ? of({put.key, {}}, Use::kCopy) : 0);
  }
  int64_t operator()(const model::DeleteRangeRequest& deletion) const {
    return (deletion.prev_kv ? of(deletion.range(), Use::kReturn) : 0) +
           of(deletion.range(), Use::kDelete);
  }
  int64_t operator()(const model::RangeRequest& range) const {
    return measure(range, Use::kReturn);
  }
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

  int64_t of(model::KeyRange range, Use use) const {
    model::RangeRequest request;
    request.key = range.key;
    request.range_end = range.end;
    return measure(request, use);
  }

  Measure measure;
};

template <class Measure>
int64_t sum_of(const model::Command& command, Measure measure) {
  return std::visit(Sum<Measure>{measure}, command.body);
}

RangeResult selected(const Snapshot& state, const model::RangeRequest& request) {
  RangeResult result;
  Revision revision = 0;
  if (!request.count_only &&
      resolve_revision(state, request.revision, revision) == model::Error::kNone)
    select_records(state, request, revision, result);
  return result;
}

// With a limit, the largest records are assumed.
int64_t response_bytes(const Snapshot& state, const model::RangeRequest& request) {
  auto [records, loaded, columns, more, count] = selected(state, request);
  size_t bytes = 0;
  for (const model::Record* record : records) {
    if (request.sort_target == model::SortTarget::kValue && record->evicted())
      bytes += record->frame_size();
  }
  if (request.limit > 0 && request.limit < std::ssize(records)) {
    std::ranges::nth_element(records, records.begin() + request.limit, std::greater(),
                             &model::Record::frame_size);
    records.resize(request.limit);
  }
  for (const model::Record* record : records) bytes += encoded_size(*record, columns);
  return static_cast<int64_t>(bytes);
}

int64_t tombstone_bytes(const Snapshot& state, const model::RangeRequest& request) {
  // The allocator rounds up by a quarter at most.
  const auto of_key = [](std::string_view key) {
    return std::ssize(key) + std::ssize(key) / 4 + kTombstoneOverhead;
  };
  if (request.range().single()) return of_key(request.key);
  int64_t bytes = 0;
  const RangeResult deleted = selected(state, request);
  for (const model::Record* record : deleted.records) bytes += of_key(record->key());
  return bytes;
}

}  // namespace

bool may_need_memory(const model::Command& command) {
  return sum_of(command, [](const model::RangeRequest&, Use) { return 1; }) > 0;
}

bool copies_values(const model::Command& command) {
  const auto copies = [](const model::RangeRequest&, Use use) { return use == Use::kCopy ? 1 : 0; };
  return sum_of(command, copies) > 0;
}

WriteMemory write_memory(const Snapshot& state, const model::Command& command) {
  const int64_t copies = std::holds_alternative<model::TxnRequest>(command.body) ? 2 : 1;
  const int64_t values = sum_of(command, [&](const model::RangeRequest& request, Use use) {
    if (use == Use::kDelete) return int64_t{0};
    return response_bytes(state, request) * copies;
  });
  const int64_t tombstones = sum_of(command, [&](const model::RangeRequest& request, Use use) {
    return use == Use::kDelete ? tombstone_bytes(state, request) : 0;
  });
  return {values + tombstones, tombstones};
}

}  // namespace keelson::engine
