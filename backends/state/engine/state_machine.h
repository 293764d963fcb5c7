// The engine's state and its writer. Engine (engine.h) is the face; this is what it holds.
//
// The writer changes the working state; publish() makes it the View that readers load. A View and
// its tree are immutable; what it points to is shared with later ones and freed through the epochs.
// The table of cells is one and the same for all.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "backends/state/engine/cell_table.h"
#include "backends/state/engine/compaction_queue.h"
#include "backends/state/engine/engine.h"
#include "backends/state/engine/epoch.h"
#include "backends/state/engine/eviction.h"
#include "backends/state/engine/lease_table.h"
#include "backends/state/engine/revision_log.h"
#include "backends/state/engine/tables.h"
#include "backends/state/engine/tree.h"
#include "backends/state/engine/txn_eval.h"
#include "backends/state/engine/value_cache.h"
#include "backends/state/engine/value_loader.h"

namespace keelson::engine {

// Everything readers see, as of one publish().
struct View {
  Snapshot state;
  LogView log;
  Index index;
  Term term;
  Revision scheduled_compact = -1;  // -1: never
  Revision finished_compact = -1;
  int64_t rows = 0;
  std::shared_ptr<const Tables> tables;
};

class StateMachine final : public TxnHost {
 public:
  explicit StateMachine(EngineOptions options);
  ~StateMachine() override;
  StateMachine(const StateMachine&) = delete;
  StateMachine& operator=(const StateMachine&) = delete;

  // --- [writer] (see engine.h) ---
  Applied apply(const model::Command& command, Index index, Term term, base::MonotonicTime now,
                Evicted evicted);
  const absl::Status& halted() const { return halted_; }
  std::span<const model::RevisionEvents> unpublished_events() const;
  AuthStatus auth_status() const {
    return {tables_->auth->enabled(), tables_->unchecked_writes, tables_->auth->revision()};
  }
  const Tables& tables() const { return *tables_; }
  Revision publish();
  bool work_slice(size_t max_entries);
  bool reclaim_slice(size_t max_entries) { return reclaim(max_entries) == max_entries; }
  bool relocate_slice(Relocation& pass, base::Heap& heap);
  bool cache_slice();
  int64_t retired_bytes() const { return records_.retired_bytes(); }
  uint64_t rows_removed() const { return rows_removed_; }
  bool compaction_finished(Revision revision) const { return revision <= finished_compact_; }
  bool compaction_hash_pending() const { return compactions_.to_hash().has_value(); }
  // Fills an empty state. Errors as for Engine::restore().
  absl::Status restore(backends::CheckpointReader& rows, base::MonotonicTime now,
                       int64_t max_bytes);
  std::string check() const;

  // --- [reader] ---
  bool leaderless() const { return options_.leaderless; }
  Epochs::Pin pin() const { return epochs_.pin(); }
  // REQUIRES: pinned, and used only while pinned.
  const View& view() const { return *view_.load(std::memory_order_seq_cst); }
  model::HashReply hash_kv(Revision revision) const;
  model::HashReply hash() const;
  void compute_compaction_hash();
  bool removal_due() const { return compactions_.due().has_value(); }
  void forget_compaction_hashes() { compactions_.forget_hashes(); }
  model::HistoryChunk history(const model::HistoryRequest& request, ValueLoader& values) const;
  std::unique_ptr<backends::CheckpointSource> checkpoint(bool pin_rows = true) const;
  Revision removed_through() const { return removed_through_.load(); }
  ValueCache& cache() const { return cache_; }

  LeaseTable& leases() { return leases_; }
  const LeaseTable& leases() const { return leases_; }
  // While above zero, compaction begins no slice of removal; see RowPin.
  std::atomic<int64_t>& row_pins() const { return row_pins_; }
  // While above zero, no value is evicted or brought back; see RecordPin.
  std::atomic<int64_t>& record_pins() const { return record_pins_; }
  // Held by the writer during a slice of removal or eviction.
  std::mutex& removal_mutex() const { return removal_mutex_; }
  Revision published_revision() const {
    return published_revision_.load(std::memory_order_acquire);
  }
  Revision published_compact() const { return published_compact_.load(std::memory_order_acquire); }
  Index published_index() const { return Index(published_index_.load(std::memory_order_acquire)); }
  Term published_term() const { return Term(published_term_.load(std::memory_order_acquire)); }
  int64_t published_live() const { return published_live_.load(std::memory_order_relaxed); }
  int64_t resident_bytes() const { return resident_.load(std::memory_order_relaxed); }
  int64_t index_bytes() const { return index_bytes_.load(std::memory_order_relaxed); }
  int64_t row_bytes() const { return published_rows_.load(std::memory_order_relaxed); }

  // TxnHost, for transactions at apply.
  Snapshot snapshot() const override;
  bool lease_exists(LeaseId id) const override { return leases_.contains(id); }
  void put(const model::PutRequest& request, std::string& out) override;
  void delete_range(const model::DeleteRangeRequest& request, std::string& out) override;
  size_t max_answer_bytes() const override { return options_.max_answer_bytes; }
  ValueLoader& values() override { return *loader_; }

 private:
  friend class RestoreRun;
  struct Batch {
    Revision revision;
    size_t first, end;  // into events_
  };

  // apply_*.cc: one function per kind of command. `out` is the response body.
  model::Error dispatch(const model::Command& command, base::MonotonicTime now, Applied& applied);
  // May end Tables::unchecked_writes. REQUIRES: auth is enabled.
  model::Error check_permission(const model::Command& command);
  model::Error apply_auth(const model::AuthRequest& request, const model::Caller& caller);
  model::Error apply_put(const model::PutRequest& request, std::string& out);
  model::Error apply_compaction(const model::CompactionRequest& request);
  model::Error apply_grant(const model::LeaseGrantRequest& request, base::MonotonicTime now,
                           std::string& out);
  model::Error apply_revoke(const model::LeaseRevokeRequest& request);
  void apply_checkpoint(const model::LeaseCheckpointRequest& request);
  void apply_keep_alive(const model::LeaseKeepAliveRequest& request, base::MonotonicTime now,
                        std::string& out);
  model::Error apply_bump(const model::RevisionBumpRequest& request);
  model::Error apply_expire(const model::LeaseExpireRequest& request);
  void apply_alarm(const model::Command& command, std::string& out);
  model::Error apply_tables(const model::Command& command);
  template <class Change>
  auto change_tables(Change change);

  // Writing one version (apply_kv.cc).
  void write(Cell* cell, std::string_view key, const model::PutRequest& request);
  void kill(Cell* cell);
  void log_version(model::Record* record, model::Record* old);
  void add_row(model::Record* record);
  void append_previous(const model::Record& old, std::string& out);
  void finish_change();
  Revision next_revision() const { return current_ + 1; }

  // compaction.cc
  size_t remove_entry(Revision compact, LogPosition at, model::Record* record);
  size_t remove_older(model::Record* record);
  int64_t working_bytes() const;  // what all of it occupies
  void schedule_compaction(Revision revision, bool hash);
  bool compact_some(Compaction& compaction, size_t max);
  void forget_events();
  void publish_view();
  size_t reclaim(size_t max);
  void publish_sizes();

  EngineOptions options_;
  Epochs epochs_;
  CellPool cells_;
  Tree tree_;
  CellTable cell_table_;
  RevisionLog log_;
  BirthLog births_;
  LeaseTable leases_;
  CompactionQueue compactions_;
  std::shared_ptr<const Tables> tables_;
  mutable ValueCache cache_;
  Records records_;
  Evictor evictor_;
  ValueLoader* loader_ = nullptr;  // during apply()

  Revision current_ = 1;
  Revision compact_ = -1;
  Revision scheduled_compact_ = -1;
  Revision finished_compact_ = -1;
  Index index_;
  Term term_;
  uint32_t sub_ = 0;  // of the next change of this command; above 0 once it has changed
  absl::Status halted_;
  bool dirty_ = false;  // applied since the last publish
  std::vector<model::Event> events_;
  std::vector<Batch> batches_;
  bool handed_on_ = false;  // both are published; kept for the store until the next change
  mutable std::vector<model::RevisionEvents> spans_;
  std::vector<Cell*> doomed_;                    // scratch of delete_range
  absl::flat_hash_set<model::Record*> orphans_;  // in a version chain but not in the log
  uint64_t rows_removed_ = 0;                    // by compaction, since the start; the writer's
  int64_t row_bytes_ = 0;

  std::atomic<const View*> view_{nullptr};
  std::atomic<Revision> published_revision_{1}, published_compact_{-1}, removed_through_{-1};
  std::atomic<uint64_t> published_index_{0}, published_term_{0};
  std::atomic<int64_t> published_live_{0}, resident_{0}, index_bytes_{0}, published_rows_{0};
  mutable std::atomic<int64_t> row_pins_{0}, record_pins_{0};
  mutable std::mutex removal_mutex_;
};

}  // namespace keelson::engine
