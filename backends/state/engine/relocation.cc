// Moves records to new allocations, so that the few that survive a compaction do not keep mostly
// empty pages resident.
//
// Reports hold records by address, so nothing moves while rows are pinned or a hash is pending.
#include "backends/state/engine/allocation.h"
#include "backends/state/engine/state_machine.h"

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
    const LogEntry& entry = log_.segment(at.segment).entries[at.entry];
    pass.main = log[at.segment].main(at.entry);
    pass.sub = entry.sub + 1;
    if (++at.entry == log.entries(at.segment)) at = {at.segment + 1, 0};

    Record* record = entry.record.load(std::memory_order_relaxed);
    if (record == nullptr || !heap.in_sparse_slab(record)) continue;
    const size_t depth = record->mod() <= compact_ ? kMaxSurvivorDepth : kMaxDepth;
    const std::optional<ChainLink> link = records_.find_link(*record, depth, entries);
    if (!link) continue;
    bytes += allocated_bytes(*record);
    records_.replace(*link, record, record->copy());
  }
  publish_view();
  return true;
}

}  // namespace keelson::engine
