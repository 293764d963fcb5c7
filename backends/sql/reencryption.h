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
#include "backends/sql/encryption.h"
#include "backends/sql/key_row.h"
#include "backends/sql/session.h"

namespace keelson::sql {

// Runs on the housekeeper's thread, except for observe_instances(). The arguments must outlive it.
class Reencryption {
 public:
  Reencryption(const Database& database, Encryption& encryption, base::Logger& logger)
      : database_(database), encryption_(encryption), logger_(logger) {}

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
  // Does one batch of work. Sets `more` if the next one can start at once.
  SqlError advance(Session& session, base::MonotonicTime now, bool& more);
  // Tells `status` that maintenance failed, which holds up re-encryption until the next advance().
  void report_failure(std::string_view what, const SqlError& error);
  // Forgets the progress so far.
  void restart() { stage_ = Stage::kNone; }

 private:
  enum class Stage : uint8_t { kNone, kRows, kLog, kWal, kScrub, kFinish };

  std::string sql(std::string_view statement) const { return database_.expand(statement); }
  SqlError take_step(Session& session, base::MonotonicTime now, bool& more);
  // Why this instance must not re-encrypt now; "" if it may.
  std::string obstacle() const;
  std::string progress() const;
  bool begin(Session& session, SqlError& error);
  SqlError rewrite_rows(Session& session);
  SqlError rewrite(Session& session, const RowRevision& row, const std::string& key);
  SqlError check_log_truncated(Session& session, base::MonotonicTime now);
  SqlError scrub(Session& session);
  SqlError truncate_wal(Session& session, bool& done);
  SqlError finish(Session& session);
  SqlError scrub_erased_keys(Session& session);

  const Database& database_;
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
