#include "backends/state/engine/named_values.h"

#include <memory>
#include <variant>

namespace keelson::engine {
namespace {

class NamedValues {
 public:
  NamedValues(const Snapshot& state, std::vector<const model::Record*>& out)
      : state_(state), out_(out) {}

  void operator()(const model::PutRequest& put) {
    if (put.prev_kv || put.ignore_value) add({put.key, {}}, 0);
  }
  void operator()(const model::DeleteRangeRequest& deletion) {
    if (deletion.prev_kv) add(deletion.range(), 0);
  }
  void operator()(const model::RangeRequest& range) {
    if (needs_values(range)) add(range.range(), range.revision);
  }
  void operator()(const model::TxnRequest& txn) {
    for (const model::Compare& compare : txn.compare) {
      if (compare.target == model::CompareTarget::kValue) add(compare.range(), 0);
    }
    for (const model::RequestOp& op : txn.success) std::visit(*this, op);
    for (const model::RequestOp& op : txn.failure) std::visit(*this, op);
  }
  void operator()(const std::unique_ptr<model::TxnRequest>& nested) { (*this)(*nested); }
  void operator()(const auto&) {}

 private:
  void add(model::KeyRange range, Revision asked) {
    Revision revision = 0;
    if (!range.single() || resolve_revision(state_, asked, revision) != model::Error::kNone) return;
    const model::Record* record = find_live(state_, range.key, revision);
    if (record != nullptr && record->evicted() && (out_.empty() || out_.back() != record))
      out_.push_back(record);
  }

  const Snapshot& state_;
  std::vector<const model::Record*>& out_;
};

}  // namespace

std::vector<const model::Record*> named_evicted_values(const Snapshot& state,
                                                       const model::Command& command) {
  std::vector<const model::Record*> out;
  std::visit(NamedValues(state, out), command.body);
  return out;
}

}  // namespace keelson::engine
