// Re-encryption after a change of keys, until all stored data matches the configuration: rewrites
// the rows of `kv`, waits until a checkpoint has truncated the old batches from the log, and scrubs
// deleted rows from the database files.
//
// One instance does the work, once all live instances write with the same keys. If it is
// interrupted, the next attempt finds the remaining rows in the tables.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "api/base/mutex.h"
#include "backends/sql/crypt/encryption.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/key_row.h"

namespace keelson::sql {

// Runs on the maintenance thread, except for observe_instances(). The arguments must outlive it.
class Reencryption {
 public:
  Reencryption(Encryption& encryption, base::Logger& logger)
      : encryption_(encryption), logger_(logger) {}

  // The live instances, by name.
  struct Instances {
    std::optional<std::string> differing;  // one that does not write with this instance's keys
    std::optional<std::string> worker;  // the one with the lowest member ID, unless it is this one
  };
  void observe_instances(Instances instances);

  // Whether it is waiting for a checkpoint and a log truncation.
  bool needs_checkpoint(base::MonotonicTime now) const {
    return stage_ == Stage::kLog && now >= next_;
  }
  bool under_way() const { return stage_ != Stage::kNone; }
  // Does one batch of work. Returns whether the next one can start at once.
  absl::StatusOr<bool> advance(Session& session, base::MonotonicTime now);
  // Tells `status` that maintenance failed, which holds up re-encryption until the next advance().
  void report_failure(std::string_view what, const absl::Status& status);
  // Forgets the progress so far.
  void restart() { stage_ = Stage::kNone; }

 private:
  enum class Stage : uint8_t { kNone, kRows, kLog, kWal, kScrub, kFinish };

  absl::StatusOr<bool> take_step(Session& session, base::MonotonicTime now);
  // Why this instance must not re-encrypt now; "" if it may.
  std::string obstacle() const;
  std::string progress() const;
  absl::StatusOr<bool> begin(Session& session);
  absl::Status rewrite_rows(Session& session);
  absl::StatusOr<int64_t> rewrite(Session& session, const RowRevision& row);
  absl::Status check_log_truncated(Session& session, base::MonotonicTime now);
  absl::Status scrub(Session& session);
  absl::StatusOr<bool> try_truncate_wal(Session& session);
  absl::Status finish(Session& session);
  absl::Status scrub_erased_keys(Session& session);

  Encryption& encryption_;
  base::Logger& logger_;
  mutable base::Mutex mutex_;
  Instances instances_ ABSL_GUARDED_BY(mutex_);
  Stage stage_ = Stage::kNone;
  std::shared_ptr<const crypt::Keys> target_;
  RowRevision after_;
  int64_t until_ = 0;  // the last batch that may use old keys
  base::MonotonicTime next_;
  int64_t blocked_ = 0;  // attempts in a row at truncate_wal() that a reader has prevented
};

}  // namespace keelson::sql
