// The checker behind Engine::check(): the numbered invariants of the engine's types.
#include "backends/state/engine/state_machine.h"

namespace keelson::engine {

using model::Record;

namespace {
// Version chains descend by revision and stay on their key.
std::string check_chain(const Record& newest, const backends::ValueStore* values) {
  for (const Record* r = &newest; r != nullptr; r = r->previous()) {
    const Record* older = r->previous();
    if (r->evicted() && r->mod() > values->stored_through()) return "V1: evicted but not stored";
    if (r->key() != newest.key()) return "chain of several keys";
    if (older != nullptr && model::RowId::of(*older) >= model::RowId::of(*r))
      return "chain does not descend";
  }
  return "";
}

// `linked` keys have a lease.
std::string check_leases(const LeaseTable& leases, const CellTable& cells, size_t linked) {
  size_t attached = leases.ungranted_keys();
  for (LeaseId id : leases.ids()) {
    for (const std::string& key : leases.keys(id)) {
      ++attached;
      const Cell* cell = cells.find(key);
      if (cell == nullptr || cell->newest()->lease() != id) return "S1: key without its lease";
    }
  }
  return attached == linked ? "" : "S1: lease without its key";
}
}  // namespace

std::string StateMachine::check() const {
  std::string wrong = check_tree(*tree_.root());
  if (wrong.empty()) wrong = check_revision_log(log_.view());
  if (!wrong.empty()) return wrong;
  size_t linked = 0;
  size_t cells = 0;
  scan(*tree_.root(), {"", std::string_view("\0", 1)},
       [&](const Leaf& leaf, size_t begin, size_t end) {
         for (size_t i = begin; i < end && wrong.empty(); ++i) {
           const Record* newest = leaf.cells[i]->newest();
           ++cells;
           if (cell_table_.find(newest->key()) != leaf.cells[i])
             wrong = "H1: cell not in the table";
           if (wrong.empty()) wrong = check_chain(*newest, cache_.options().values.get());
           if (newest->lease() != 0) ++linked;
         }
         return wrong.empty();
       });
  if (wrong.empty() && cells != cell_table_.size()) wrong = "H2: cell that is not in the index";
  return wrong.empty() ? check_leases(leases_, cell_table_, linked) : wrong;
}

}  // namespace keelson::engine
