// Creates the store on a Log, for the server's main(), tests and simulations. replicated_store.h
// describes how it works.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/heap.h"
#include "api/base/ids.h"
#include "api/base/limits.h"
#include "api/base/log.h"
#include "api/base/memory_budget.h"
#include "api/base/metrics.h"
#include "api/base/threads.h"
#include "api/model/cluster.h"
#include "api/model/event_sink.h"
#include "api/model/prefix_quotas.h"
#include "api/model/store.h"
#include "backends/contract/checkpoint_taker.h"
#include "backends/contract/log.h"
#include "backends/contract/state_reader.h"
#include "backends/state/store/compaction/auto_compactor.h"
#include "backends/state/store/injected_deadlock.h"
#include "backends/state/store/membership/member_options.h"
#include "backends/state/store/write/write_gate.h"

namespace keelson::store {

// Streams the whole state to `taker` as a database file. Also OK if the taker stopped early.
using SnapshotWriter = std::function<absl::Status(const backends::CheckpointSource& source,
                                                  backends::CheckpointTaker& taker)>;

struct StoreOptions {
  std::string name;                      // --name, published to the other members
  std::vector<std::string> client_urls;  // --advertise-client-urls, likewise
  base::Limits limits;
  // Bytes of proposals without an outcome; more are refused as too many requests.
  size_t max_queued_bytes = 512u << 20;
  base::Duration election_timeout = std::chrono::seconds(1);
  int64_t min_lease_ttl_seconds = 2;  // see EngineOptions
  // Bytes of the rows of all kept revisions beyond which writes are refused and the NOSPACE alarm
  // is raised; 0: no quota. Processes that share a log may have different ones.
  int64_t quota_bytes = 0;
  Retention retention;  // of automatic compaction
  // Compaction pauses for `compaction_sleep` after removing about this many rows; 0: never.
  uint64_t compaction_batch_limit = 0;
  base::Duration compaction_sleep{0};
  bool prioritize_revokes = false;  // see PendingLimits
  // Like the quota, for the memory of the data that cannot be evicted. Cached values are kept
  // within it too. 0: no limit. The server sets 70 % of the memory of the machine or cgroup.
  int64_t memory_limit_bytes = 0;
  // A saved state that needs more than this is refused at start-up; above memory_limit_bytes, so
  // that a full store can be started and compacted. 0: no limit. The server sets 90 %.
  int64_t memory_refuse_bytes = 0;
  // A limit of its own for the values that can be evicted; 0: none.
  int64_t value_cache_bytes = 0;
  // Values that wait for a checkpoint may exceed that limit by half of it, and at least by this.
  int64_t min_unsaved_bytes = int64_t{64} << 20;
  int64_t cache_with_index_bytes = 0;  // see engine::CacheOptions
  // For large responses and deletes; null: they are unlimited.
  std::shared_ptr<base::MemoryBudget> memory_budget;
  int64_t unreserved_bytes = int64_t{32} << 10;  // smaller ones do not count as large
  // The part of the value cache that does not yield to responses, for the values not yet saved.
  int64_t min_cache_bytes() const { return std::min(value_cache_bytes, memory_limit_bytes / 32); }
  // Defragmented after compactions; must outlive the store. Null: records are never relocated.
  base::Heap* heap = nullptr;
  base::Duration slow_apply = std::chrono::milliseconds(100);  // --warning-apply-duration
  std::array<uint8_t, 16> hash_key = {};                       // see EngineOptions
  SnapshotWriter write_snapshot;                               // empty: snapshot requests fail
  // Called once, on the apply thread, with a message for the operator, if the log delivers an entry
  // or a checkpoint that cannot be applied. Nothing is applied afterwards, so it must end the
  // process soon, but not by calling stop(). Empty: the process aborts. During recovery, start()
  // returns such an error instead.
  std::function<void(const std::string& message)> fatal;
  MemberOptions members;
  uint64_t force_disable_auth = 0;               // the flag's value (AuthGuard); 0: none
  bool invalid_auth_token = false;               // for StoreStatus
  model::SimpleTokens* simple_tokens = nullptr;  // must outlive the store; null: none are kept
  WriteGate gate;                                // for clients' writes; empty: all are admitted
  model::PrefixQuotas* prefix_quotas = nullptr;  // likewise; must outlive the store
  InjectedDeadlock injected_deadlock = InjectedDeadlock::kNone;
};

// Each must outlive the store.
struct StoreDependencies {
  backends::Log& log;
  base::Clock& clock;
  base::Threads& threads;
  base::Logger& logger;
  base::Registry& metrics;
};

// The owner's interface. start() and stop() are called by one thread at a time.
class RunningStore {
 public:
  virtual ~RunningStore() = default;
  virtual model::Store& store() = 0;                  // thread-safe, from start() to stop()
  virtual model::Cluster& cluster() = 0;              // likewise
  virtual backends::StateReader& state_reader() = 0;  // likewise
  // The receiver of published changes: the watch hub. REQUIRES: before start().
  virtual void set_event_sink(model::EventSink* sink) = 0;
  // Recovers the log and starts to serve. An error is worded for the operator. REQUIRES: called
  // once.
  virtual absl::Status start() = 0;
  // Waits until the member may serve clients (MemberPublisher). False if `timeout` passes first or
  // the store stops. Thread-safe.
  virtual bool wait_ready(base::Duration timeout) = 0;
  // See model::StoreHealth::differs_from_quorum(). Thread-safe.
  virtual void set_differs_from_quorum(bool differs) = 0;
  // Stops the log and the threads. Pending requests fail with kStopped or kTimeout, and later ones
  // with kStopped. Idempotent; the destructor calls it too.
  virtual void stop() = 0;
};

std::unique_ptr<RunningStore> make_store(StoreOptions options, const StoreDependencies& deps);

}  // namespace keelson::store
