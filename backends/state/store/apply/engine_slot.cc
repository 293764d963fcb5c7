#include "backends/state/store/apply/engine_slot.h"

#include <utility>

namespace keelson::store {

std::shared_ptr<engine::Engine> EngineLoan::get() const {
  base::Lock lock(mutex_);
  return engine_;
}

void EngineLoan::revoke() {
  std::shared_ptr<engine::Engine> last;  // destroyed after the lock is released
  base::Lock lock(mutex_);
  last.swap(engine_);
}

std::atomic<int64_t>& EngineSlot::enter() const {
  static std::atomic<size_t> threads{0};
  thread_local const size_t mine = threads.fetch_add(1, std::memory_order_relaxed) % kShards;
  std::atomic<int64_t>& shard = shards_[mine].readers;
  // Entering and then looking, against closing and then counting: with both in one total order,
  // either this reader sees the slot closed or replace() sees the reader.
  shard.fetch_add(1, std::memory_order_seq_cst);
  while (closed_.load(std::memory_order_seq_cst)) [[unlikely]] {
      leave(shard);
      base::Lock lock(mutex_);
      while (closed_.load(std::memory_order_seq_cst)) lock.wait(changed_);
      shard.fetch_add(1, std::memory_order_seq_cst);
    }
  return shard;
}

void EngineSlot::leave(std::atomic<int64_t>& shard) const {
  shard.fetch_sub(1, std::memory_order_seq_cst);
  if (closed_.load(std::memory_order_seq_cst)) [[unlikely]] {
    base::Lock lock(mutex_);
    changed_.notify_all();
  }
}

bool EngineSlot::idle() const {
  for (const Shard& shard : shards_) {
    if (shard.readers.load(std::memory_order_seq_cst) != 0) return false;
  }
  return true;
}

void EngineSlot::replace(std::shared_ptr<engine::Engine> next) {
  KEELSON_CHECK(holds_apply_lock(), "only the holder of the apply lock replaces the engine");
  auto loan = std::make_shared<EngineLoan>(next);
  {
    base::Lock lock(mutex_);
    closed_.store(true, std::memory_order_seq_cst);
    while (!idle()) lock.wait(changed_);
    engine_.swap(next);
    loan_.swap(loan);
    closed_.store(false, std::memory_order_seq_cst);
  }
  changed_.notify_all();
  // The old engine goes here, outside the lock, unless a cursor or a checkpoint still holds it.
}

}  // namespace keelson::store
