// The settings of an Engine. Plain values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "api/base/memory_budget.h"
#include "backends/contract/value_store.h"

namespace keelson::engine {

using HashKey = std::array<uint8_t, 16>;

// Sizes are in bytes, and 0 means no limit.
struct CacheOptions {
  std::shared_ptr<backends::ValueStore> values;  // null: all values stay in memory
  int64_t memory_bytes = 0;                      // values are evicted to keep the state below this
  int64_t value_bytes = 0;                       // and to keep those that can be evicted below this
  // They also yield to the index within this, down to half of it. The larger a store, the fewer of
  // its reads a cache of a given size serves.
  int64_t with_index_bytes = 0;
  std::shared_ptr<base::MemoryBudget> budget = nullptr;  // of responses; null: they are unlimited
  int64_t min_bytes = 0;  // of values that stay cached, whatever the responses need
  // A response up to this size needs no reservation, which keeps the lock off the common path.
  int64_t unreserved_bytes = int64_t{32} << 10;
  // Called on any thread when a value cannot be read.
  std::function<void(const absl::Status&)> on_unreadable = {};
};

struct EngineOptions {
  // Smallest lease TTL in seconds: etcd's ceil(1.5 * election ticks * tick), 2 by default.
  int64_t min_lease_ttl_seconds = 2;
  // etcd's --max-learners, checked by every member at apply.
  size_t max_learners = 1;
  // The log has no leader: extension commands come in it, its settings take the place of the two
  // options above, and a lease's renewals are part of the state. Of a state restored without it
  // settings and renewals are left out, so that the rows stay etcd's.
  bool leaderless = false;
  // The ranges of a transaction are left out of an answer that is longer than this already: the
  // server sends no longer one (as etcd, RESOURCE_EXHAUSTED), and a small request could ask for the
  // whole store a thousand times.
  size_t max_answer_bytes = INT32_MAX;
  // Chooses where a key stands in the table of cells. Random in a server, so that no client can
  // write keys that fall together.
  HashKey hash_key = {};
  // For tests: called in the middle of a slice of removal, where a version has been cut from its
  // key's chain and still has its row. [writer]
  std::function<void()> in_removal = {};
  // Stands in for a state whose keys were freed to make room for a snapshot. Ranges, transactions,
  // cursors, history and hashes fail with kKeysReleased. apply() and checkpoint() are forbidden.
  bool placeholder = false;
  CacheOptions cache = {};
};

// What a call does about the evicted values that its response needs.
enum class Evicted : uint8_t {
  kLoad,      // waits for the ValueStore; may fail with kValueUnreadable or kMemoryBusy
  kFail,      // returns kValueEvicted, also if the response has to wait for memory
  kIfCached,  // as kFail, but it takes what ValueStore::load_cached() has
  kOmit,      // the response is discarded, so it may be incomplete
};

// The bytes that applying a write takes, beyond the size of its request.
struct WriteMemory {
  int64_t total = 0;
  int64_t tombstones = 0;  // the part that stays in the index until a compaction
};

// Lets a reader wait for memory between two calls. Within one, it would keep alive all that the
// writer frees meanwhile.
struct MemoryTicket {
  int64_t granted = 0;  // bytes that the caller holds; only a larger response can get kMemoryBusy
  int64_t wanted = 0;   // bytes; set with kMemoryBusy
};

}  // namespace keelson::engine
