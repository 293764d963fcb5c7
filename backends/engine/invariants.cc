// The checker behind Engine::check(): the numbered invariants of the engine's types.
#include "backends/engine/state_machine.h"

namespace keelson::engine {

using model::Record;

std::string StateMachine::check() const {
  std::string wrong = check_tree(*tree_.root());
  if (wrong.empty()) wrong = check_revision_log(log_.view());
  if (!wrong.empty()) return wrong;
  size_t attached = leases_.ungranted_keys();
  size_t linked = 0;
  size_t cells = 0;
  scan(*tree_.root(), {"", std::string_view("\0", 1)},
       [&](const Leaf& leaf, size_t begin, size_t end) {
         for (size_t i = begin; i < end && wrong.empty(); ++i) {
           const Record* newest = leaf.cells[i]->newest();
           ++cells;
           if (cell_table_.find(newest->key()) != leaf.cells[i])
             wrong = "H1: cell not in the table";
           // Version chains descend by revision and stay on their key.
           for (const Record* r = newest; r != nullptr && wrong.empty(); r = r->previous()) {
             const Record* older = r->previous();
             if (r->evicted() && r->mod() > cache_.options().values->stored_through())
               wrong = "V1: evicted before it was stored";
             if (r->key() != newest->key()) wrong = "chain of several keys";
             if (older != nullptr &&
                 std::pair(older->mod(), older->sub()) >= std::pair(r->mod(), r->sub())) {
               wrong = "chain does not descend";
             }
           }
           if (newest->lease() != 0) ++linked;
         }
         return wrong.empty();
       });
  if (wrong.empty() && cells != cell_table_.size()) wrong = "H2: cell that is not in the index";
  for (LeaseId id : leases_.ids()) {
    for (const std::string& key : leases_.keys(id)) {
      ++attached;
      const Cell* cell = cell_table_.find(key);
      if (cell == nullptr || cell->newest()->lease() != id) return "S1: key without its lease";
    }
  }
  if (wrong.empty() && attached != linked) return "S1: lease without its key";
  return wrong;
}

}  // namespace keelson::engine
