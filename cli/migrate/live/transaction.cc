#include "cli/migrate/live/transaction.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "api/proto/rpc.pb.h"

namespace keelson::migrate::live {

namespace {

constexpr size_t kLongRun = 64;
constexpr size_t kOneLevel[] = {128};
constexpr size_t kTwoLevels[] = {64, 64};
constexpr size_t kThreeLevels[] = {42, 43, 43};
constexpr size_t kMost = size_t{42} * 43 * 43;

using Ops = std::vector<pb::RequestOp>;

Ops grouped(Ops ops, size_t width) {
  Ops out;
  for (size_t i = 0; i < ops.size(); ++i) {
    if (i % width == 0) out.emplace_back();
    *out.back().mutable_request_txn()->add_success() = std::move(ops[i]);
  }
  return out;
}

Ops nested(Ops ops) {
  std::span<const size_t> widths = kThreeLevels;
  if (ops.size() <= kTwoLevels[0] * kTwoLevels[1]) widths = kTwoLevels;
  if (ops.size() <= kOneLevel[0]) widths = kOneLevel;
  for (size_t level = widths.size(); level > 1; --level) {
    ops = grouped(std::move(ops), widths[level - 1]);
  }
  return ops;
}

pb::RequestOp put_of(const Change& change) {
  pb::RequestOp op;
  pb::PutRequest& put = *op.mutable_request_put();
  put.set_key(change.key);
  put.set_value(change.value);
  put.set_lease(change.lease);
  return op;
}

pb::RequestOp removal(const std::string& key, const std::string& end) {
  pb::RequestOp op;
  op.mutable_request_delete_range()->set_key(key);
  op.mutable_request_delete_range()->set_range_end(end);
  return op;
}

// What is made once does not hold after it: a put leaves its revision at the key. Removals alone do
// nothing the second time.
pb::Compare not_made(const Transaction& transaction) {
  const Change* witness = &transaction.changes.front();
  for (const Change& change : transaction.changes) {
    if (witness->removed && !change.removed) witness = &change;
  }
  pb::Compare out;
  out.set_target(pb::Compare::MOD);
  out.set_result(pb::Compare::LESS);
  out.set_key(witness->key);
  out.set_mod_revision(transaction.revision);
  return out;
}

bool changes_a_key_twice(const Transaction& transaction) {
  std::vector<std::string_view> keys;
  keys.reserve(transaction.changes.size());
  for (const Change& change : transaction.changes) keys.push_back(change.key);
  std::sort(keys.begin(), keys.end());
  return std::adjacent_find(keys.begin(), keys.end()) != keys.end();
}

}  // namespace

size_t Transaction::bytes() const {
  size_t out = sizeof *this;
  for (const Change& change : changes)
    out += sizeof change + change.key.size() + change.value.size();
  return out;
}

std::vector<Run> long_runs(const Transaction& transaction) {
  const std::vector<Change>& changes = transaction.changes;
  std::vector<Run> out;
  for (size_t first = 0; first < changes.size();) {
    size_t end = first + 1;
    while (changes[first].removed && end < changes.size() && changes[end].removed &&
           changes[end - 1].key < changes[end].key) {
      ++end;
    }
    if (end - first >= kLongRun) out.push_back({first, end - first});
    first = end;
  }
  return out;
}

absl::Status shape(const Transaction& transaction, const std::vector<Run>& whole,
                   pb::TxnRequest& out) {
  const std::string where = "revision " + std::to_string(transaction.revision);
  if (changes_a_key_twice(transaction)) {
    return absl::FailedPreconditionError(where + " changes a key twice, so it cannot be replayed");
  }
  Ops ops;
  auto run = whole.begin();
  for (size_t i = 0; i < transaction.changes.size(); ++i) {
    const Change& change = transaction.changes[i];
    if (run != whole.end() && run->first == i) {
      i += run->count - 1;
      ++run;
      ops.push_back(removal(change.key, transaction.changes[i].key + '\0'));
    } else {
      ops.push_back(change.removed ? removal(change.key, {}) : put_of(change));
    }
  }
  if (ops.size() > kMost) {
    return absl::FailedPreconditionError(where + " has " + std::to_string(ops.size()) +
                                         " changes, more than the " + std::to_string(kMost) +
                                         " that a request can hold");
  }
  out.Clear();
  *out.add_compare() = not_made(transaction);
  for (pb::RequestOp& op : nested(std::move(ops))) *out.add_success() = std::move(op);
  return absl::OkStatus();
}

}  // namespace keelson::migrate::live
