// Holds the current engine. Any thread reads its published state, and the holder of the apply lock
// changes it, or replaces it when a checkpoint is installed.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <memory>
#include <utility>

#include "api/base/check.h"
#include "api/base/mutex.h"
#include "backends/state/engine/engine.h"
#include "backends/state/store/apply/apply_lock.h"

namespace keelson::store {

// Keeps an engine alive for readers that a client paces, unless the store needs the memory back.
// Thread-safe.
class EngineLoan {
 public:
  explicit EngineLoan(std::shared_ptr<engine::Engine> engine) : engine_(std::move(engine)) {}
  // Null once revoked.
  std::shared_ptr<engine::Engine> get() const;
  void revoke();

 private:
  mutable base::Mutex mutex_;
  std::shared_ptr<engine::Engine> engine_ ABSL_GUARDED_BY(mutex_);
};

// Thread-safe. Checked: one thread at a time holds the apply lock, and only that thread writes.
class EngineSlot {
 public:
  explicit EngineSlot(std::shared_ptr<engine::Engine> first)
      : engine_(std::move(first)), loan_(std::make_shared<EngineLoan>(engine_)) {}

  class Reading {
   public:
    explicit Reading(const EngineSlot& slot) : slot_(slot), shard_(slot.enter()) {}
    ~Reading() { slot_.leave(shard_); }
    Reading(const Reading&) = delete;
    Reading& operator=(const Reading&) = delete;
    engine::Engine* operator->() const { return slot_.engine_.get(); }
    engine::Engine& operator*() const { return *slot_.engine_; }

   private:
    const EngineSlot& slot_;
    std::atomic<int64_t>& shard_;
  };

  // These three are for the engine's [reader] methods. Those change only local state, such as lease
  // deadlines and cached values.

  // For a short read, at the cost of two uncontended atomic operations. replace() waits for it.
  Reading read() const { return Reading(*this); }
  // For a read that may take long or wait for the disk. It keeps a replaced engine alive.
  std::shared_ptr<engine::Engine> share() const {
    const Reading reading(*this);
    return engine_;
  }
  // For a read at a client's pace.
  std::shared_ptr<EngineLoan> lend() const {
    const Reading reading(*this);
    return loan_;
  }

  // For the [writer] methods: applied() for those that only inspect the state.
  const engine::Engine& applied() const KEELSON_APPLY_LOCKED { return locked_engine(); }
  engine::Engine& writer() KEELSON_APPLY_LOCKED { return locked_engine(); }
  void replace(std::shared_ptr<engine::Engine> next) KEELSON_APPLY_LOCKED;
  bool holds_apply_lock() const { return holder_.load(std::memory_order_relaxed) == &this_thread_; }

 private:
  friend class ApplyScope;
  static constexpr size_t kShards = 16;
  struct alignas(64) Shard {
    std::atomic<int64_t> readers{0};
  };

  engine::Engine& locked_engine() const {
    KEELSON_CHECK(holds_apply_lock(), "only the holder of the apply lock writes");
    return *engine_;
  }
  std::atomic<int64_t>& enter() const;
  void leave(std::atomic<int64_t>& shard) const;
  bool idle() const;

  static inline thread_local char this_thread_ = 0;  // its address identifies a thread
  std::shared_ptr<engine::Engine> engine_;
  std::shared_ptr<EngineLoan> loan_;  // of engine_
  std::atomic<bool> closed_{false};
  mutable std::array<Shard, kShards> shards_;
  std::atomic<const char*> holder_{nullptr};  // on another cache line than the readers' fields
  mutable base::Mutex mutex_;
  mutable std::condition_variable changed_;
};

// Declares that the calling thread holds the apply lock until the end of the block. It does not
// wait: ApplyLoop provides the mutual exclusion and the memory order.
class ABSL_SCOPED_LOCKABLE ApplyScope {
 public:
  explicit ApplyScope(EngineSlot& slot) ABSL_EXCLUSIVE_LOCK_FUNCTION(apply_lock) : slot_(slot) {
    const char* other = slot.holder_.exchange(&EngineSlot::this_thread_, std::memory_order_relaxed);
    KEELSON_CHECK(other == nullptr, "one thread at a time holds the apply lock");
  }
  ~ApplyScope() ABSL_UNLOCK_FUNCTION() { slot_.holder_.store(nullptr, std::memory_order_relaxed); }
  ApplyScope(const ApplyScope&) = delete;
  ApplyScope& operator=(const ApplyScope&) = delete;

 private:
  EngineSlot& slot_;
};

}  // namespace keelson::store
