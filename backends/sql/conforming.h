// After the encryption keys have changed: what the tables hold is sealed anew, or opened, until all
// of it is as a value that is written now. The rows of `kv` are written again, those of the log are
// cut behind a step of the checkpoint, and what removed rows left in the database's files goes.
//
// Of processes that share the database one does it, once all write with the same keys. Whatever
// ends it in between, the next one begins where the tables say.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "backends/sql/key_row.h"
#include "backends/sql/sealing.h"
#include "backends/sql/session.h"

namespace keelson::sql {

// The housekeeper's thread, but for heard(). All outlive it.
class Conforming {
 public:
  Conforming(const Database& database, Sealing& sealing, base::Logger& logger)
      : database_(database), sealing_(sealing), logger_(logger) {}

  // Of the live processes: whether all write with the same keys, and whether this one is the first,
  // who does what one of them does.
  void heard(bool agree, bool first);

  // Whether a step of the checkpoint, and a cut of the log, is what it waits for.
  bool wants_step(base::MonotonicTime now) const { return stage_ == Stage::kLog && now >= next_; }
  // Does a portion. True: another is left.
  SqlError go_on(Session& session, base::MonotonicTime now, bool& more);
  // Forgets the progress so far.
  void restart() { stage_ = Stage::kNone; }

 private:
  enum class Stage : uint8_t { kNone, kRows, kLog, kWal, kScrub, kFinish };

  std::string sql(std::string_view statement) const { return database_.expand(statement); }
  bool begin(Session& session, SqlError& error);
  SqlError rows(Session& session);
  SqlError rewrite(Session& session, const RowRevision& row, const std::string& key);
  SqlError look_at_log(Session& session, base::MonotonicTime now);
  SqlError scrub(Session& session);
  SqlError truncate_wal(Session& session, bool& done);
  SqlError finish(Session& session);
  SqlError scrub_erased_keys(Session& session);

  const Database& database_;
  Sealing& sealing_;
  base::Logger& logger_;
  std::atomic<bool> agree_{true}, first_{true};
  Stage stage_ = Stage::kNone;
  std::shared_ptr<const crypt::Keys> target_;
  RowRevision after_;
  int64_t until_ = 0;  // the last batch that may be sealed otherwise
  base::MonotonicTime next_;
  int64_t blocked_ = 0;  // attempts in a row at truncate_wal() that a reader has prevented
};

}  // namespace keelson::sql
