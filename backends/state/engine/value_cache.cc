#include "backends/state/engine/value_cache.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "backends/state/engine/allocation.h"

namespace keelson::engine {
namespace {

// Offers beyond this are dropped until the writer has taken the others.
constexpr int64_t kMaxOfferedBytes = int64_t{4} << 20;
// While the hot queue has less than this share of the cache, one read of a value is enough.
constexpr int64_t kUnearnedDivisor = 32, kMaxUnearnedBytes = int64_t{8} << 20;

}  // namespace

ValueCache::ValueCache(CacheOptions options)
    : options_(std::move(options)),
      min_value_bytes_(options_.values ? options_.values->min_value_bytes() : SIZE_MAX) {}

void ValueCache::offer(const model::RecordRef& loaded, Reader reader) {
  const auto size = static_cast<int64_t>(loaded->memory_size());
  const int64_t offered = offered_bytes_.load(std::memory_order_relaxed);
  const bool fits = options_.value_bytes == 0 || size <= options_.value_bytes;
  const bool has_room = offered + size < room_.load(std::memory_order_relaxed);
  if (!fits || offered >= kMaxOfferedBytes) return;
  // Before the miss is noted, so that the scan of a large store does not hide the lookups.
  if (reader == Reader::kScan && !has_room) return;
  const bool is_read_again = reader == Reader::kPreload || misses_->add(model::RowId::of(*loaded));
  const bool is_taken_at_once =
      reader == Reader::kLookup && offered < unearned_room_.load(std::memory_order_relaxed);
  if (!is_read_again && !is_taken_at_once) return;
  const base::Lock lock(mutex_);
  offers_.push_back(loaded);
  offered_bytes_ += size;
}

std::vector<model::RecordRef> ValueCache::take_offers() {
  const base::Lock lock(mutex_);
  offered_bytes_ = 0;
  return std::exchange(offers_, {});
}

int64_t ValueCache::evictable_bytes(const model::Record& record) const {
  if (record.value_size() < min_value_bytes_ || record.evicted()) return 0;
  const auto freed = static_cast<int64_t>(allocated_bytes(record)) -
                     static_cast<int64_t>(allocated_bytes(record.evicted_size()));
  return std::max(freed, static_cast<int64_t>(record.value_size()));
}

void ValueCache::add(const model::Record& record) {
  if (record.evicted()) {
    if (misses_ == nullptr) misses_ = std::make_unique<RecentMisses>();
    if (evicted_rows_++ == 0) has_evicted_.store(true);
    return;
  }
  const int64_t size = evictable_bytes(record);
  if (size == 0) return;
  bytes_ += size;
  ++added_;
}

void ValueCache::remove(const model::Record& record) {
  if (record.evicted() && --evicted_rows_ == 0) has_evicted_.store(false);
  bytes_ -= evictable_bytes(record);
}

int64_t ValueCache::excess(int64_t state_bytes) const {
  int64_t most = std::numeric_limits<int64_t>::min() / 2;
  if (options_.memory_bytes != 0) most = state_bytes - options_.memory_bytes;
  if (options_.value_bytes != 0) most = std::max(most, bytes_ - options_.value_bytes);
  if (const int64_t both = options_.with_index_bytes; both != 0)
    most = std::max(most, std::min(state_bytes - both, bytes_ - both / 2));
  if (options_.budget != nullptr) {
    most = std::max(most, std::min(state_bytes - options_.budget->max_state_bytes(),
                                   bytes_ - options_.min_bytes));
  }
  return most;
}

void ValueCache::publish(int64_t state_bytes) {
  published_bytes_.store(bytes_, std::memory_order_relaxed);
  const int64_t room = -excess(state_bytes);
  room_.store(room, std::memory_order_relaxed);
  const int64_t unearned = std::min((bytes_ + room) / kUnearnedDivisor, kMaxUnearnedBytes);
  unearned_room_.store(unearned - hot_bytes_, std::memory_order_relaxed);
}

void ValueCache::push_hot(const model::Record& record) {
  hot_.push_back({record.mod(), record.sub(), static_cast<uint32_t>(evictable_bytes(record))});
  hot_bytes_ += hot_.back().bytes;
}

model::RowId ValueCache::pop_hot() {
  const Hot first = hot_.front();
  hot_.pop_front();
  hot_bytes_ -= first.bytes;
  return {first.main, first.sub};
}

}  // namespace keelson::engine
