// Decides when to save a checkpoint, saves it, and truncates the log.
#pragma once

#include <atomic>
#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/contract/log.h"
#include "backends/sql/crypt/encryption.h"
#include "backends/sql/log/environment.h"
#include "backends/sql/log/progress.h"
#include "backends/sql/log/proposal_queue.h"
#include "backends/sql/tables/checkpoint_writer.h"

namespace keelson::sql {

// The maintenance thread's, except for add_log_bytes().
class Checkpointer {
 public:
  struct Dependencies {
    const Progress& progress;
    ProposalQueue& queue;
    Encryption& encryption;
    std::function<absl::Status()> between_transactions;
  };
  Checkpointer(const Environment& env, const Dependencies& deps);

  // Counts bytes that were appended or read. Returns whether they make a checkpoint due.
  bool add_log_bytes(uint64_t bytes);
  bool due(base::MonotonicTime now) const;
  // After a failed or postponed attempt.
  bool backing_off(base::MonotonicTime now) const { return now < not_before_; }
  void back_off(base::MonotonicTime until) { not_before_ = until; }

  // Tells a database file what room a delete of everything needs, unless save() has done so.
  void measure_once(backends::LogListener& listener);
  // Returns false if the checkpoint is postponed, because the store or the tables are busy.
  absl::StatusOr<bool> save(Session& session, backends::LogListener& listener);
  // Up to the checkpoint, but within limits not after `lowest_seq`, which live instances have read.
  absl::Status truncate(Session& session, int64_t lowest_seq);

 private:
  void measure(const backends::CheckpointSource& source);
  void report_growth();

  const Environment& env_;
  const Dependencies deps_;
  CheckpointWriter writer_;
  base::Histogram& duration_seconds_;
  std::atomic<uint64_t> unsaved_bytes_{0};
  std::atomic<int64_t> tombstone_bytes_{-1};  // of a tombstone for each row; -1: not measured
  int64_t mean_key_bytes_ = 0;
  int64_t bytes_until_key_scan_ = 0;                  // of log
  int64_t transaction_bytes_ = kMaxTransactionBytes;  // of the last checkpoint
  base::MonotonicTime last_attempt_, not_before_;
};

}  // namespace keelson::sql
