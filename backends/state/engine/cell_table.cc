#include "backends/state/engine/cell_table.h"

#include <sodium/crypto_shorthash.h>

#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/prefetch.h"

namespace keelson::engine {

namespace {
constexpr int kTagShift = 48;  // user space addresses end there
// With each change after a resize() so many cells are moved, or slots looked at: by the sizes that
// it chooses, all are moved long before the next one.
constexpr size_t kMovedAtOnce = 8, kLookedAtAtOnce = 64;
constexpr size_t kBytesThroughKey = sizeof(model::Record) + 96;  // of a typical record
// One cell in so many slots is few enough to give memory back.
constexpr size_t kSparse = 8;

// The high bits of the hash choose the slot, the low ones are the tag in it.
uint64_t tag_of(uint64_t hash) {
  return hash << kTagShift;
}
uint64_t slot_of(const Cell* cell, uint64_t hash) {
  return reinterpret_cast<uintptr_t>(cell) | tag_of(hash);
}
Cell* cell_of(uint64_t slot) {
  return reinterpret_cast<Cell*>(slot << (64 - kTagShift) >> (64 - kTagShift));
}
}  // namespace

CellTable::CellTable(Epochs& epochs, const HashKey& key)
    : epochs_(epochs), key_(key), slots_(new Slots(1)) {}

CellTable::~CellTable() {
  if (older_ != nullptr) retire(older_);
  retire(slots_.load());
  epochs_.drain();
}

uint64_t CellTable::hash_of(std::string_view key) const {
  static_assert(crypto_shorthash_KEYBYTES == sizeof(HashKey));
  unsigned char hash[crypto_shorthash_BYTES];
  crypto_shorthash(hash, reinterpret_cast<const unsigned char*>(key.data()), key.size(),
                   key_.data());
  return base::load_le64(reinterpret_cast<const char*>(hash));
}

CellTable::Slot CellTable::Slots::at(size_t i) const {
  const Segment* segment = segments[i / kSegment].load(std::memory_order_acquire);
  return segment == nullptr ? kEmpty : (*segment)[i % kSegment].load(std::memory_order_acquire);
}

template <class Wanted>
size_t CellTable::Slots::search(uint64_t hash, Wanted wanted) const {
  size_t i = (hash >> 32) * capacity >> 32;
  for (;; i = i + 1 == capacity ? 0 : i + 1) {
    const Slot slot = at(i);
    if (slot == kEmpty || wanted(slot)) return i;
  }
}

Cell* CellTable::Slots::find(uint64_t hash, std::string_view key) const {
  Cell* found = nullptr;
  search(hash, [&](Slot slot) {
    if (slot >> kTagShift << kTagShift != tag_of(hash) || slot == kGone) return false;
    Cell* cell = cell_of(slot);
    if (cell->key() != key) return false;
    found = cell;
    return true;
  });
  return found;
}

Cell* CellTable::find(std::string_view key) const {
  const uint64_t hash = hash_of(key);
  const Slots* slots = slots_.load(std::memory_order_acquire);
  // Before the newer slots are searched: without older ones now, all cells are in the newer (H4).
  const Slots* older = slots->older.load(std::memory_order_acquire);
  Cell* cell = slots->find(hash, key);
  return cell != nullptr || older == nullptr ? cell : older->find(hash, key);
}

void CellTable::insert(Cell* cell) {
  KEELSON_CHECK(cell_of(reinterpret_cast<uintptr_t>(cell)) == cell, "address above 48 bits");
  move_some();
  if ((used_ + 1) * 8 > capacity() * 5) resize();
  place(cell);
  ++size_;
}

void CellTable::erase(Cell* cell) {
  move_some();
  bool found = remove(*slots_.load(std::memory_order_relaxed), cell);
  if (older_ != nullptr && remove(*older_, cell)) found = true;
  KEELSON_CHECK(found, "H1: cell that is not in the table");
  --size_;
  if (older_ == nullptr && capacity() > kSegment && size_ * kSparse < capacity()) resize();
}

void CellTable::set(Slots& slots, size_t i, Slot slot) {
  std::atomic<Segment*>& segment = slots.segments[i / kSegment];
  if (segment.load(std::memory_order_relaxed) == nullptr) {
    segment.store(new Segment(), std::memory_order_release);
    bytes_ += sizeof(Segment);
  }
  (*segment.load(std::memory_order_relaxed))[i % kSegment].store(slot, std::memory_order_release);
}

void CellTable::place(Cell* cell) {
  Slots& slots = *slots_.load(std::memory_order_relaxed);
  const uint64_t hash = hash_of(cell->key());
  const size_t i = slots.search(hash, [](Slot slot) { return slot == kGone; });
  if (slots.at(i) == kEmpty) ++used_;
  set(slots, i, slot_of(cell, hash));
}

bool CellTable::remove(Slots& slots, const Cell* cell) {
  const uint64_t hash = hash_of(cell->key());
  const size_t i = slots.search(hash, [&](Slot slot) { return slot == slot_of(cell, hash); });
  if (slots.at(i) == kEmpty) return false;
  set(slots, i, kGone);
  return true;
}

// Goes on in new slots, of which the cells take two fifths at most: more than before, or half as
// many, or about as many when most of the old ones are kGone.
void CellTable::resize() {
  KEELSON_CHECK(older_ == nullptr, "resized while cells are being moved");
  const size_t wanted = std::max(size_ * 5 / 2, capacity() / 2);
  older_ = slots_.load(std::memory_order_relaxed);
  auto* slots = new Slots((wanted + kSegment - 1) / kSegment);
  slots->older.store(older_, std::memory_order_relaxed);
  moved_ = 0;
  used_ = 0;
  slots_.store(slots, std::memory_order_release);
}

bool CellTable::move_some() {
  if (older_ == nullptr) return false;
  const size_t end = std::min(moved_ + kLookedAtAtOnce, older_->capacity);
  // Each key is two cache misses away, which overlap if they are taken in stages.
  std::array<Cell*, kMovedAtOnce> cells{};
  size_t count = 0;
  for (; moved_ < end && count < cells.size(); ++moved_) {
    const Slot slot = older_->at(moved_);
    if (slot == kEmpty || slot == kGone) continue;
    __builtin_prefetch(cells[count++] = cell_of(slot));
  }
  for (size_t i = 0; i < count; ++i) base::prefetch(cells[i]->newest(), kBytesThroughKey);
  for (size_t i = 0; i < count; ++i) place(cells[i]);
  if (moved_ < older_->capacity) return true;
  slots_.load(std::memory_order_relaxed)->older.store(nullptr, std::memory_order_release);
  retire(older_);
  older_ = nullptr;
  return false;
}

// Segment by segment, since the epochs free a few objects at a time.
void CellTable::retire(Slots* slots) {
  for (std::atomic<Segment*>& segment : slots->segments) {
    Segment* memory = segment.load(std::memory_order_relaxed);
    if (memory != nullptr) epochs_.retire(this, memory, &free_segment);
  }
  epochs_.retire(nullptr, slots, [](void*, void* object) { delete static_cast<Slots*>(object); });
}

void CellTable::free_segment(void* table, void* segment) {
  delete static_cast<Segment*>(segment);
  static_cast<CellTable*>(table)->bytes_ -= sizeof(Segment);
}

}  // namespace keelson::engine
