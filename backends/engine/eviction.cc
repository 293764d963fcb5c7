// Evicts values and brings them back, by replacing a record with a copy that lacks or has its
// value. ValueCache chooses the rows.
//
// Invariants
//  V1 An evicted record's revision is at most ValueStore::stored_through().
//  V2 Nothing is replaced while a reader holds records by address (record_pins()).
#include "backends/engine/state_machine.h"

namespace keelson::engine {
namespace {

// Rows that a slice looks at besides its share for new values: some 100 microseconds.
constexpr size_t kEvictionSteps = 64;
// How many newer versions of its key a record may have and still be found from the cell. A deeper
// one is evicted when the sweep reaches its successor.
constexpr size_t kEvictionDepth = 16;

}  // namespace

bool StateMachine::cache_slice() {
  backends::ValueStore* values = cache_.options().values.get();
  const auto over = [this] { return cache_.bytes() > 0 && cache_.excess(working_bytes()) > 0; };
  if (values == nullptr || dirty_) return false;
  if (!cache_.has_offers() && !over()) [[likely]] {
    cache_.end_slice();
    return false;
  }
  const std::unique_lock replacing(removal_mutex_, std::try_to_lock);
  if (!replacing || record_pins_.load() != 0) return false;
  const size_t retired_before = epochs_.waiting();
  for (model::RecordRef& loaded : cache_.take_offers()) restore_value(std::move(loaded));
  // A new value can take three steps: into the hot queue, once around it, and out.
  size_t steps = kEvictionSteps + 3 * cache_.begin_slice();
  const Revision stored = values->stored_through();
  bool exhausted = false;
  for (; steps > 0 && !exhausted && over(); --steps) exhausted = !evict_next(stored);
  cache_.end_slice();
  if (const size_t retired = epochs_.waiting() - retired_before; retired > 0) {
    publish_view();
    reclaim(2 * retired + kEvictionSteps);
  }
  if (exhausted && stored < current_) values->request_store();
  return !exhausted && over();
}

// Only a key's newest version comes back; older ones are read once, by a watch or a paged list.
void StateMachine::restore_value(model::RecordRef loaded) {
  Cell* cell = cell_table_.find(loaded->key());
  model::Record* head = cell == nullptr ? nullptr : cell->newest();
  if (head == nullptr || !head->evicted() || model::RowId::of(*head) != model::RowId::of(*loaded))
    return;
  cache_.push_hot(*loaded);
  replace({cell, nullptr}, head, loaded.release());
}

// False if nothing is left that is stored.
bool StateMachine::evict_next(Revision stored) {
  const LogView log = log_.view();
  const LogPosition at = log.lower(cache_.sweep().main, cache_.sweep().sub);
  const bool swept = log.at_end(at) || log[at.segment].main(at.entry) > stored;
  if (cache_.has_hot() && (swept || cache_.hot_exceeds_share())) {
    const model::RowId row = cache_.pop_hot();
    if (model::Record* record = log_.record_of(row)) evict_unless_used(record);
    return true;
  }
  if (swept) return false;
  const LogEntry& entry = log[at.segment].entries[at.entry];
  cache_.sweep() = {log[at.segment].main(at.entry), entry.sub + 1};
  model::Record* record = entry.record.load(std::memory_order_relaxed);
  if (record == nullptr) return true;
  model::Record* older = record->previous();
  if (older != nullptr && cache_.evictable_bytes(*older) > 0)
    replace({nullptr, record}, older, older->evicted_copy());
  evict_unless_used(record);
  return true;
}

void StateMachine::evict_unless_used(model::Record* record) {
  if (cache_.evictable_bytes(*record) == 0) return;
  size_t visited = 0;
  const std::optional<ChainLink> link = find_link(*record, kEvictionDepth, visited);
  if (!link) return;
  if (link->successor == nullptr && record->take_used()) return cache_.push_hot(*record);
  replace(*link, record, record->evicted_copy());
}

}  // namespace keelson::engine
