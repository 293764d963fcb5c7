// Finds the cell of one key without a walk down the index: a hash table beside it, over the same
// cells. It knows no order and no roots: a reader of an older view may get the cell of a key that
// came later, whose versions tell it that (live_at()).
//
// Keys are hashed by SipHash with a secret: with absl's hash a client could write keys that all
// fall together, whatever its salt, and so stop every write.
//
// Invariants (Engine::check() checks H1 and the number of cells)
//  H1 Every cell of the working root is found by its key.
//  H2 No other cell is.
//  H3 A cell never moves within one Slots, so a search that runs while others come still finds it.
//  H4 While `older` is set, every cell that is not in the newer Slots yet is in the older ones.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "backends/state/engine/cell.h"
#include "backends/state/engine/engine.h"
#include "backends/state/engine/epoch.h"

namespace keelson::engine {

class CellTable {
 public:
  CellTable(Epochs& epochs, const HashKey& key);
  ~CellTable();
  CellTable(const CellTable&) = delete;
  CellTable& operator=(const CellTable&) = delete;

  // The cell of `key`, dead or alive, or null. [reader], pinned before the view was loaded that
  // the answer is read with; or the writer.
  Cell* find(std::string_view key) const;

  // --- [writer] ---
  // The key must not be in the table.
  void insert(Cell* cell);
  // REQUIRES: in the table. The caller retires the cell after this.
  void erase(Cell* cell);
  // A change after a resize also moves a few cells, which this does without one; false when all are
  // moved. Only memory and a little time depend on it.
  bool move_some();
  size_t size() const { return size_; }
  size_t bytes() const { return bytes_; }

 private:
  // A cell's address with 16 bits of its key's hash above it, or one of the two below.
  using Slot = uint64_t;
  static constexpr Slot kEmpty = 0, kGone = 1;
  static constexpr size_t kSegment = 4096;
  using Segment = std::array<std::atomic<Slot>, kSegment>;

  // Linear probing. The memory comes in segments, when first written, so that no change has to
  // clear megabytes.
  struct Slots {
    explicit Slots(size_t n) : capacity(n * kSegment), segments(n) {}
    const size_t capacity;
    std::atomic<const Slots*> older{nullptr};
    std::vector<std::atomic<Segment*>> segments;

    Slot at(size_t i) const;
    // The first slot from the hash's own on that is empty or that `wanted` says yes to.
    template <class Wanted>
    size_t search(uint64_t hash, Wanted wanted) const;
    Cell* find(uint64_t hash, std::string_view key) const;
  };

  size_t capacity() const { return slots_.load(std::memory_order_relaxed)->capacity; }
  void retire(Slots* slots);
  static void free_segment(void* table, void* segment);
  void set(Slots& slots, size_t i, Slot slot);
  void place(Cell* cell);
  bool remove(Slots& slots, const Cell* cell);
  void resize();
  uint64_t hash_of(std::string_view key) const;

  Epochs& epochs_;
  const HashKey key_;
  std::atomic<Slots*> slots_;
  Slots* older_ = nullptr;  // being moved out of, up to moved_
  size_t moved_ = 0;
  size_t size_ = 0;  // cells
  size_t used_ = 0;  // slots of the newer Slots that are not empty
  size_t bytes_ = 0;
};

}  // namespace keelson::engine
