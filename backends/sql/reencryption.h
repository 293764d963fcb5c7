// Re-encryption after a change of keys, until all stored data matches the configuration: rewrites
// the rows of `kv`, waits until a checkpoint has truncated the old batches from the log, and scrubs
// deleted rows from the database files.
//
// One instance does the work, once all live instances write with the same keys. If it is
// interrupted, the next attempt finds the remaining rows in the tables.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "backends/sql/encryption.h"
#include "backends/sql/key_row.h"
#include "backends/sql/session.h"

namespace keelson::sql {

// Runs on the housekeeper's thread, except for observe_instances(). The arguments must outlive it.
class Reencryption {
 public:
  Reencryption(const Database& database, Encryption& encryption, base::Logger& logger)
      : database_(database), encryption_(encryption), logger_(logger) {}

  // `agree`: all live instances write with the same keys. `first`: this instance has the lowest
  // member ID among them, and so does the work.
  void observe_instances(bool agree, bool first);

  // Whether it is waiting for a checkpoint and a log truncation.
  bool needs_checkpoint(base::MonotonicTime now) const {
    return stage_ == Stage::kLog && now >= next_;
  }
  // Does one batch of work. Sets `more` if the next one can start at once.
  SqlError advance(Session& session, base::MonotonicTime now, bool& more);
  // Forgets the progress so far.
  void restart() { stage_ = Stage::kNone; }

 private:
  enum class Stage : uint8_t { kNone, kRows, kLog, kWal, kScrub, kFinish };

  std::string sql(std::string_view statement) const { return database_.expand(statement); }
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
  std::atomic<bool> agree_{true}, first_{true};
  Stage stage_ = Stage::kNone;
  std::shared_ptr<const crypt::Keys> target_;
  RowRevision after_;
  int64_t until_ = 0;  // the last batch that may use old keys
  base::MonotonicTime next_;
  int64_t blocked_ = 0;  // attempts in a row at truncate_wal() that a reader has prevented
};

}  // namespace keelson::sql
