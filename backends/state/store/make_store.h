// The store of every backend: the engine moved by a Log. Made by main, with the Log as the part
// that differs.
#pragma once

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
#include "api/base/metrics.h"
#include "api/base/threads.h"
#include "api/model/cluster.h"
#include "api/model/event_sink.h"
#include "api/model/store.h"
#include "backends/contract/checkpoint_taker.h"
#include "backends/contract/log.h"
#include "backends/contract/state_reader.h"
#include "backends/state/store/compaction/auto_compactor.h"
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
  // The same for the memory of the data that cannot be evicted. Values that can are kept within it
  // too. 0: no limit. Main sets 70 % of what the machine or cgroup has.
  int64_t memory_limit_bytes = 0;
  // A saved state that needs more than this is refused at start-up; above memory_limit_bytes, so
  // that a full store can be started and compacted. 0: no limit. Main sets 90 %.
  int64_t memory_refuse_bytes = 0;
  // A limit of its own for the values that can be evicted; 0: none.
  int64_t value_cache_bytes = 0;
  // Defragmented after compactions; must outlive the store. Null: records never move.
  base::Heap* heap = nullptr;
  base::Duration slow_apply = std::chrono::milliseconds(100);  // --warning-apply-duration
  std::array<uint8_t, 16> hash_key = {};                       // see EngineOptions
  SnapshotWriter write_snapshot;                               // without it there are none
  // Told once, with a sentence for the operator, when the log brings something after which this
  // process must not go on: settings or a command of a newer version, a checkpoint that cannot be
  // read. Nothing is applied any more, so it is to end the process soon; called on the apply
  // thread, from which stop() must not be called. Empty: the sentence is logged and the process
  // aborts. What recovery meets is answered by start() instead.
  std::function<void(const std::string& sentence)> fatal;
  MemberOptions members;
  uint64_t force_disable_auth = 0;               // the flag's value (auth_guard.h); 0: none
  bool invalid_auth_token = false;               // for StoreStatus
  model::SimpleTokens* simple_tokens = nullptr;  // must outlive the store; null: none are kept
  WriteGate gate;                                // of clients' writes; empty: all are taken
  // Runs no thread: whoever holds the store calls RunningStore::step(), and what would have a
  // thread of its own (hashes, long reads, snapshots) is done where it is asked for. For
  // simulations.
  bool stepped = false;
  // Calls its argument, which answers many requests in a row. Main brackets it so that each io
  // thread is woken once. Empty: called directly.
  std::function<void(absl::FunctionRef<void()> answers)> answer_batch;
};

// Everything must outlive the store.
struct StoreParts {
  backends::Log& log;
  base::Clock& clock;
  base::Threads& threads;
  base::Logger& logger;
  base::Registry& metrics;
};

class RunningStore {
 public:
  virtual ~RunningStore() = default;
  virtual model::Store& store() = 0;                  // thread-safe, from start() to stop()
  virtual model::Cluster& cluster() = 0;              // likewise
  virtual backends::StateReader& state_reader() = 0;  // likewise
  // Where committed changes go. REQUIRES: before start().
  virtual void set_event_sink(model::EventSink* sink) = 0;
  // Recovers the log and starts to serve. An error is worded for the operator.
  virtual absl::Status start() = 0;
  // Waits until the member has published itself (without a leader: until the log holds the
  // settings) and the cluster version is decided. False when
  // `timeout` passes first or the store was stopped.
  virtual bool wait_ready(base::Duration timeout) = 0;
  // Does what is due. Returns for how long there is nothing to do unless the log or a caller brings
  // something. REQUIRES: StoreOptions::stepped, and one thread for all calls.
  virtual base::Duration step() = 0;
  // Ends the log and the threads; everything open is answered with kStopped or kTimeout. Requests
  // that come later are answered with kStopped. Idempotent; called by the destructor too.
  virtual void stop() = 0;
};

std::unique_ptr<RunningStore> make_store(StoreOptions options, StoreParts parts);

}  // namespace keelson::store
