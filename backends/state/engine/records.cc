#include "backends/state/engine/records.h"

#include "api/base/check.h"
#include "backends/state/engine/allocation.h"

namespace keelson::engine {

using model::Record;

void Records::count(const Record& record) {
  bytes_ += static_cast<int64_t>(allocated_bytes(record));
  cache_.add(record);
}

void Records::append(Record* record) {
  log_.append(record);
  // With nothing to evict before this row, the sweep need not look at the earlier ones.
  if (cache_.bytes() == 0) cache_.sweep() = model::RowId::of(*record);
  count(*record);
}

void Records::free(Record* record) {
  cache_.remove(*record);
  const auto bytes = static_cast<int64_t>(allocated_bytes(*record));
  bytes_ -= bytes;
  retired_bytes_ += bytes;
  epochs_.retire(&retired_bytes_, record, [](void* total, void* object) {
    auto* retired = static_cast<Record*>(object);
    *static_cast<int64_t*>(total) -= static_cast<int64_t>(allocated_bytes(*retired));
    retired->unref();
  });
}

std::optional<ChainLink> Records::find_link(const Record& record, size_t depth,
                                            size_t& visited) const {
  ChainLink link{cells_.find(record.key()), nullptr};
  Record* version = link.cell == nullptr ? nullptr : link.cell->newest();
  for (; version != nullptr && version != &record && depth > 0; --depth, ++visited) {
    link.successor = version;
    version = version->previous();
  }
  return version == &record ? std::optional(link) : std::nullopt;
}

void Records::replace(ChainLink link, Record* record, Record* copy) {
  LogPosition at;
  LogEntry* entry = log_.find(record->mod(), record->sub(), record, &at);
  KEELSON_CHECK(entry != nullptr, "only a row is replaced");
  count(*copy);
  copy->set_previous(record->previous());
  if (link.successor == nullptr) {
    link.cell->head.store(copy, std::memory_order_release);
  } else {
    link.successor->set_previous(copy);
  }
  entry->record.store(copy, std::memory_order_release);
  free(record);
}

}  // namespace keelson::engine
