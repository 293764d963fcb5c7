// Moves records to new allocations, so that the few that survive a compaction do not keep mostly
// empty pages resident.
//
// Two pointers lead to a record: its log entry, and either its cell or the key's next version.
// Readers see the record or its equal copy.
// Hashes compare records by address, so nothing moves while rows are pinned or a hash is pending.
#include "backends/engine/allocation.h"
#include "backends/engine/state_machine.h"

namespace keelson::engine {
namespace {

using model::Record;

// Limits of one slice, which takes some 100 microseconds.
constexpr size_t kSliceEntries = 128;
constexpr size_t kSliceBytes = size_t{128} << 10;
// A slow reader keeps the originals alive. Stop copying until it is done.
constexpr size_t kMaxRetired = 1024;
// How many newer versions a record may have and still move, so that a pass takes linear time. Only
// one version per key survives a compaction, so that one can afford a longer search.
constexpr size_t kMaxDepth = 16, kMaxSurvivorDepth = 1024;

Record* copy_of(const Record& record) {
  Record* copy = Record::make({record.key(), record.value(), record.create(), record.mod(),
                               record.version(), record.lease()});
  copy->set_sub(record.sub());
  copy->set_previous(record.previous());
  return copy;
}

// Puts a copy of `record` in its place and returns it, or null if the record is too deep in the
// chain. Adds the versions that it passed to `visited`.
Record* replace_in_chain(Cell& cell, const Record& record, Revision compacted, size_t& visited) {
  Record* successor = nullptr;
  Record* version = cell.newest();
  size_t depth = record.mod() <= compacted ? kMaxSurvivorDepth : kMaxDepth;
  for (; version != nullptr && version != &record && depth > 0; --depth, ++visited) {
    successor = version;
    version = version->previous();
  }
  if (version != &record) return nullptr;
  Record* copy = copy_of(record);
  if (successor == nullptr) {
    cell.head.store(copy, std::memory_order_release);
  } else {
    successor->set_previous(copy);
  }
  return copy;
}

}  // namespace

bool StateMachine::relocate_slice(Relocation& pass, base::Heap& heap) {
  std::unique_lock removing(removal_mutex_, std::try_to_lock);
  if (!removing || dirty_ || row_pins_.load() != 0 || compaction_hash_pending()) return false;
  reclaim(kSliceEntries);
  if (epochs_.waiting() > kMaxRetired) return true;
  heap.flush_thread_cache();
  const LogView log = log_.view();
  LogPosition at = log.lower(pass.main, pass.sub);
  for (size_t entries = 0, bytes = 0; entries < kSliceEntries && bytes < kSliceBytes; ++entries) {
    pass.done = log.at_end(at) || log[at.segment].main(at.entry) > pass.last;
    if (pass.done) break;
    LogEntry& entry = log_.segment(at.segment).entries[at.entry];
    pass.main = log[at.segment].main(at.entry);
    pass.sub = entry.sub + 1;
    if (++at.entry == log.entries(at.segment)) at = {at.segment + 1, 0};

    Record* record = entry.record.load(std::memory_order_relaxed);
    if (record == nullptr || !heap.in_sparse_slab(record)) continue;
    Cell* cell = cell_table_.find(record->key());
    Record* copy = cell == nullptr ? nullptr : replace_in_chain(*cell, *record, compact_, entries);
    if (copy == nullptr) continue;
    entry.record.store(copy, std::memory_order_release);
    bytes += allocated_bytes(*copy);
    record_bytes_ += static_cast<int64_t>(allocated_bytes(*copy));
    free_record(record);
  }
  publish_view();
  return true;
}

}  // namespace keelson::engine
