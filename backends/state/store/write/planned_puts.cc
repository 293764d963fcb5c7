#include "backends/state/store/write/planned_puts.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <variant>

namespace keelson::store {
namespace {

// kube-apiserver's updates have this condition.
bool requires_key(const model::Compare& compare, std::string_view key) {
  return compare.target == model::CompareTarget::kMod && compare.number > 0 &&
         compare.result == model::CompareResult::kEqual && compare.range().single() &&
         compare.key == key;
}

struct PutPlanner {
  void operator()(const model::PutRequest& put) const {
    const int64_t bytes = std::ssize(put.key) + std::ssize(put.value);
    if (engine == nullptr) return out.push_back({put.key, put.value, bytes});
    const Revision revision = engine->revision();
    int64_t old_bytes = engine->live_bytes(put.key);
    // An update of a key that is missing here creates nothing. It fails, unless this member lags.
    const auto required = std::ranges::find_if(
        conditions, [&](const auto& each) { return requires_key(each, put.key); });
    if (old_bytes == 0 && put.ignore_value) old_bytes = bytes;
    if (old_bytes == 0 && required != conditions.end())
      old_bytes = required->number > revision ? std::ssize(put.key) : bytes;
    out.push_back({put.key, put.value, put.ignore_value ? old_bytes : bytes, old_bytes});
  }
  void operator()(const model::TxnRequest& txn) const {
    for (const model::RequestOp& op : txn.success)
      std::visit(PutPlanner{engine, out, txn.compare}, op);
    for (const model::RequestOp& op : txn.failure) std::visit(*this, op);
  }
  void operator()(const std::unique_ptr<model::TxnRequest>& nested) const { (*this)(*nested); }
  void operator()(const auto&) const {}

  const engine::Engine* engine;
  PlannedPuts& out;
  std::span<const model::Compare> conditions;  // that hold whenever the operation runs
};

}  // namespace

PlannedPuts planned_puts(const model::Command& command, const engine::Engine* engine) {
  PlannedPuts puts;
  std::visit(PutPlanner{engine, puts, {}}, command.body);
  if (puts.size() < 2) return puts;
  std::ranges::sort(puts, {}, [](const model::PlannedPut& put) {
    return std::tuple(put.key, put.old_bytes - put.bytes);
  });
  puts.erase(std::ranges::unique(puts, {}, &model::PlannedPut::key).begin(), puts.end());
  return puts;
}

}  // namespace keelson::store
