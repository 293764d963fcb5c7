#include "backends/state/store/compaction/heap_compactor.h"

#include <chrono>
#include <cstdint>

namespace keelson::store {
namespace {

// Lets readers release the removed records, and limits the cost of frequent compactions.
constexpr base::Duration kDelay = std::chrono::seconds(3);
// Fragmentation up to this plus an eighth of the data is left for new records to fill.
constexpr int64_t kToleratedBytes = int64_t{16} << 20;

}  // namespace

void HeapCompactor::schedule(base::MonotonicTime now) {
  if (heap_ != nullptr && !check_at_) check_at_ = now + kDelay;
}

bool HeapCompactor::fragmented() const {
  const int64_t data = slot_.writer().resident_bytes();
  return heap_->fragmented_bytes() > kToleratedBytes + data / 8;
}

bool HeapCompactor::slice(base::MonotonicTime now) {
  engine::Engine& engine = slot_.writer();
  if (!pass_) {
    if (!check_at_ || now < *check_at_) return false;
    check_at_.reset();
    if (!fragmented()) return false;
    pass_.emplace().last = engine.revision();
  }
  const bool progress = engine.relocate_slice(*pass_, *heap_);
  if (pass_->done) pass_.reset();
  return progress;
}

}  // namespace keelson::store
