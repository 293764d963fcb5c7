// Decides which values stay in memory. The Evictor replaces the records (eviction.h).
//
// Superseded versions go first. Then a sweep follows the revision log and evicts values from the
// oldest write on. A value that was read since it was written joins the hot queue instead. It
// leaves from the front of that queue, unless it was read again. The hot queue may take half of the
// cache from the recent writes, so a burst of writes does not displace everything.
//
// An evicted value has to earn its place in the hot queue by a second read (recent_misses.h): after
// the first, the system's cache has it anyway. Only a queue that is nearly empty takes it at once.
// A scan displaces nothing.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "api/base/mutex.h"
#include "api/model/key_row.h"
#include "backends/state/engine/engine_options.h"
#include "backends/state/engine/recent_misses.h"

namespace keelson::engine {

// Sizes are in bytes.
class ValueCache {
 public:
  explicit ValueCache(CacheOptions options);

  // --- any thread ---

  const CacheOptions& options() const { return options_; }
  // As of the last publish().
  int64_t published_bytes() const { return published_bytes_.load(std::memory_order_relaxed); }
  // Whether any record may be evicted; set before a reader can meet one.
  bool has_evicted() const { return has_evicted_.load(std::memory_order_relaxed); }
  // Proposes a loaded record for the cache.
  enum class Reader : uint8_t {
    kScan,     // of many records, which says little about what is read next
    kLookup,   // of a few
    kPreload,  // for a write, which is about to read the value again
  };
  void offer(const model::RecordRef& loaded, Reader reader);

  // --- [writer] ---

  // What evicting the record would free; 0 if it is evicted or too small.
  int64_t evictable_bytes(const model::Record& record) const;
  // Count a record that enters or leaves the state.
  void add(const model::Record& record);
  void remove(const model::Record& record);
  int64_t bytes() const { return bytes_; }
  // How far a state of `state_bytes` is above the limits; negative if there is room.
  int64_t excess(int64_t state_bytes) const;
  void publish(int64_t state_bytes);

  bool has_offers() const { return offered_bytes_.load(std::memory_order_relaxed) != 0; }
  std::vector<model::RecordRef> take_offers();

  // The evictable records that were added since the last slice of eviction ended.
  size_t added() const { return added_; }
  void end_slice() { added_ = 0; }
  // The next row of the sweep.
  model::RowId& sweep() { return sweep_; }
  // Likewise of the search for superseded versions, which runs ahead of it.
  model::RowId& superseded_sweep() { return superseded_sweep_; }
  void push_hot(const model::Record& record);
  bool has_hot() const { return !hot_.empty(); }
  bool hot_exceeds_share() const { return hot_bytes_ > bytes_ / 2; }
  // The row may have been evicted or removed since it was pushed. REQUIRES: has_hot().
  model::RowId pop_hot();

 private:
  struct Hot {
    Revision main;
    uint32_t sub, bytes;
  };

  const CacheOptions options_;
  const size_t min_value_bytes_;
  int64_t bytes_ = 0, hot_bytes_ = 0, evicted_rows_ = 0;
  size_t added_ = 0;
  model::RowId sweep_, superseded_sweep_;
  std::deque<Hot> hot_;

  std::atomic<int64_t> published_bytes_{0}, room_{0}, offered_bytes_{0};
  std::atomic<bool> has_evicted_{false};
  std::atomic<int64_t> unearned_room_{0};  // of the hot queue, for values that were read once
  std::unique_ptr<RecentMisses> misses_;   // made before `has_evicted_` is first set
  base::Mutex mutex_;
  std::vector<model::RecordRef> offers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::engine
