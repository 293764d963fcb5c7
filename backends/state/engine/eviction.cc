#include "backends/state/engine/eviction.h"

#include <optional>
#include <utility>

namespace keelson::engine {
namespace {

// Rows that a slice looks at besides its share for new values: some 100 microseconds.
constexpr size_t kEvictionSteps = 64;
// How many newer versions of its key a record may have and still be found from the cell. A deeper
// one is evicted as a superseded version, from its successor.
constexpr size_t kEvictionDepth = 16;

}  // namespace

bool Evictor::slice(absl::FunctionRef<bool()> over) {
  for (model::RecordRef& loaded : cache_.take_offers()) restore_value(std::move(loaded));
  // A new value can take four steps: for its predecessor, into the hot queue, once around it, and
  // out.
  size_t steps = kEvictionSteps + 4 * cache_.added();
  const Revision stored = cache_.options().values->stored_through();
  bool exhausted = false;
  for (; steps > 0 && !exhausted && over(); --steps) exhausted = !evict_next(stored);
  cache_.end_slice();
  return !exhausted;
}

// Only a key's newest version comes back; older ones are read once, by a watch or a paged list.
void Evictor::restore_value(model::RecordRef loaded) {
  Cell* cell = cells_.find(loaded->key());
  model::Record* head = cell == nullptr ? nullptr : cell->newest();
  if (head == nullptr || !head->evicted() || model::RowId::of(*head) != model::RowId::of(*loaded))
    return;
  cache_.push_hot(*loaded);
  records_.replace({cell, nullptr}, head, loaded.release());
}

// Null for a row that has been removed, or if there is none up to `stored`.
model::Record* Evictor::next_row(model::RowId& sweep, Revision stored, bool& swept) const {
  const LogView log = log_.view();
  const LogPosition at = log.lower(sweep.main, sweep.sub);
  swept = log.at_end(at) || log[at.segment].main(at.entry) > stored;
  if (swept) return nullptr;
  const LogEntry& entry = log[at.segment].entries[at.entry];
  sweep = {log[at.segment].main(at.entry), entry.sub + 1};
  return entry.record.load(std::memory_order_relaxed);
}

bool Evictor::evict_next(Revision stored) {
  bool swept = false;
  if (model::Record* record = next_row(cache_.superseded_sweep(), stored, swept)) {
    model::Record* older = record->previous();
    if (older != nullptr && cache_.evictable_bytes(*older) > 0)
      records_.replace({nullptr, record}, older, older->evicted_copy());
  }
  if (!swept) return true;
  model::Record* record = nullptr;
  if (!cache_.has_hot() || !cache_.hot_exceeds_share()) {
    record = next_row(cache_.sweep(), stored, swept);
  }
  if (swept && !cache_.has_hot()) return false;
  if (swept) record = log_.record_of(cache_.pop_hot());
  if (record != nullptr) evict_unless_used(record);
  return true;
}

void Evictor::evict_unless_used(model::Record* record) {
  if (cache_.evictable_bytes(*record) == 0) return;
  size_t visited = 0;
  const std::optional<ChainLink> link = records_.find_link(*record, kEvictionDepth, visited);
  if (!link) return;
  if (link->successor == nullptr && record->take_used()) return cache_.push_hot(*record);
  records_.replace(*link, record, record->evicted_copy());
}

}  // namespace keelson::engine
