#include "backends/sql/reencryption.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/sql/keyring_fence.h"
#include "backends/sql/statements.h"

namespace keelson::sql {

namespace {

// Bytes of values rewritten per transaction; SQLite's one writer waits for it.
constexpr int64_t kReencryptBatchBytes = int64_t{1} << 20;
constexpr base::Duration kCheckpointPollInterval = std::chrono::seconds(1);

}  // namespace

void Reencryption::observe_instances(Instances instances) {
  // Another instance may have added DEK seeds.
  if (instances.differing && encryption_.configured()) encryption_.key_manager()->refresh_soon();
  base::Lock lock(mutex_);
  instances_ = std::move(instances);
}

SqlError Reencryption::advance(Session& session, base::MonotonicTime now, bool& more) {
  SqlError error = take_step(session, now, more);
  if (error.ok() && encryption_.configured())
    encryption_.key_manager()->report_progress(progress());
  return error;
}

void Reencryption::report_failure(std::string_view what, const SqlError& error) {
  if (!encryption_.configured()) return;
  encryption_.key_manager()->report_progress("database maintenance failed (" + std::string(what) +
                                             "): " + error.text);
}

std::string Reencryption::obstacle() const {
  if (!encryption_.writing()->same_rules(*encryption_.keys()))
    return "this instance does not write with the new keys yet";
  base::Lock lock(mutex_);
  if (instances_.differing)
    return "instance " + *instances_.differing + " does not write with the same keys yet";
  if (instances_.worker)
    return "instance " + *instances_.worker + " does the re-encryption; see its status";
  return "";
}

std::string Reencryption::progress() const {
  if (blocked_ > 0) return "a long read transaction keeps old data in the database's WAL";
  if (encryption_.keys()->reencrypted()) return "";
  if (std::string text = obstacle(); !text.empty()) return text;
  switch (stage_) {
    case Stage::kNone:
      break;
    case Stage::kRows:
      return "stored values are being rewritten, now at revision " +
             std::to_string(std::max<int64_t>(after_.main, 0));
    case Stage::kLog:
      return "the log has to be truncated, which needs a checkpoint and every instance to catch up";
    case Stage::kWal:
    case Stage::kScrub:
    case Stage::kFinish:
      return "old values are being removed from the database's files";
  }
  return "";
}

SqlError Reencryption::take_step(Session& session, base::MonotonicTime now, bool& more) {
  more = false;
  SqlError error;
  if (!begin(session, error)) return error.ok() ? scrub_erased_keys(session) : error;
  switch (stage_) {
    case Stage::kNone:
      break;
    case Stage::kRows:
      more = true;
      return rewrite_rows(session);
    case Stage::kLog:
      return check_log_truncated(session, now);
    case Stage::kWal:
      // While a reader holds the WAL, rewriting the file would only add a copy of it to the WAL.
      error = truncate_wal(session, more);
      if (more) stage_ = Stage::kScrub;
      break;
    case Stage::kFinish:
      return finish(session);
    case Stage::kScrub:
      more = true;
      return scrub(session);
  }
  return error;
}

// Whether there is anything to do now.
bool Reencryption::begin(Session& session, SqlError& error) {
  crypt::KeyManager* key_manager = encryption_.key_manager();
  if (key_manager == nullptr || !key_manager->reencryption_pending()) {
    stage_ = Stage::kNone;
    return false;
  }
  const std::shared_ptr<const crypt::Keys> current = encryption_.writing();
  if (!obstacle().empty() || !current->same_rules(*key_manager->keys())) {
    key_manager->refresh_soon();  // another instance may have finished
    return false;
  }
  if (stage_ != Stage::kNone && target_->same_rules(*current)) return true;
  // Waits for running appends; all later batches use the new keys.
  error = session.begin();
  if (error.ok()) error = session.execute(sql(statements::kLockHead));
  if (error.ok()) {
    error = session.execute(sql(statements::kHeadSeq), {},
                            [&](const Row& row) { until_ = row.integer(0); });
  }
  if (error.ok()) error = session.commit();
  if (!error.ok()) return false;
  KEELSON_LOG(logger_, kInfo,
              "re-encryption started: stored data is brought to conform to the configuration");
  target_ = current;
  after_ = {-1, -1};
  stage_ = Stage::kRows;
  return true;
}

SqlError Reencryption::rewrite_rows(Session& session) {
  std::vector<std::pair<RowRevision, std::string>> outdated;
  int64_t bytes = 0;
  bool any = false;
  const std::array<Param, 2> start = {after_.main, after_.sub};
  RowRevision last = after_;
  SqlError error = session.execute(sql(statements::kSeedsOfRows), start, [&](const Row& row) {
    if (bytes >= kReencryptBatchBytes) return;
    any = true;
    last = {row.integer(0), row.integer(1)};
    if (row.null(3)) return;
    const crypt::SeedId seed = seed_for(*target_, row.integer(2) != 0, row.bytes(3));
    if (static_cast<int64_t>(seed.value()) == row.integer(4)) return;
    outdated.emplace_back(last, row.bytes(3));
    bytes += row.integer(5);
  });
  if (error.ok() && !outdated.empty()) {
    bool taken = false;
    error = session.begin();
    if (error.ok()) error = session.lock(true, taken);
    if (error.ok()) error = check_keyring(database_, session, *target_);
    for (const auto& [row, key] : outdated) {
      if (error.ok()) error = rewrite(session, row, key);
    }
    if (error.ok()) error = session.commit();
  }
  if (error.failure == Failure::kStaleKeyring) {
    restart();
    encryption_.key_manager()->refresh_soon();
  }
  if (!error.ok()) return error;
  after_ = last;
  if (!any) stage_ = Stage::kLog;
  return {};
}

// A compaction may have deleted the row in the meantime.
SqlError Reencryption::rewrite(Session& session, const RowRevision& row, const std::string& key) {
  const std::array<Param, 2> which = {row.main, row.sub};
  std::string value;
  bool exists = false, encrypted = false;
  SqlError error = session.execute(sql(statements::kValueOfRow), which, [&](const Row& columns) {
    exists = true;
    value = columns.bytes(0);
    encrypted = columns.integer(1) != 0;
  });
  if (!error.ok() || !exists) return error;
  const crypt::DataContext context = context_of(row, key);
  if (std::string decrypted; encrypted) {
    const absl::Status status = decrypt_value(*encryption_.keys(), context, value, decrypted);
    if (!status.ok()) return {Failure::kRefused, base::error_text(status)};
    value = std::move(decrypted);
  } else if (const absl::Status status = encryption_.keys()->check_plaintext(key); !status.ok()) {
    // Encrypting a planted value would make it look genuine.
    return {Failure::kRefused, base::error_text(status)};
  }
  const crypt::SeedId seed = target_->seed_for(key);
  if (seed != crypt::SeedId()) {
    std::string envelope;
    target_->encrypt(seed, context, value, envelope);
    value = std::move(envelope);
  }
  const std::array<Param, 4> columns = {row.main, row.sub, Bytes{value},
                                        static_cast<int64_t>(seed.value())};
  return session.execute(sql(statements::kRewriteRow), columns);
}

SqlError Reencryption::check_log_truncated(Session& session, base::MonotonicTime now) {
  if (now < next_) return {};
  next_ = now + kCheckpointPollInterval;
  int64_t first = 0;
  SqlError error = session.execute(sql(statements::kFirstOfLog), {},
                                   [&](const Row& row) { first = row.integer(0); });
  if (error.ok() && (first == 0 || first > until_)) stage_ = Stage::kWal;
  return error;
}

SqlError Reencryption::scrub(Session& session) {
  bool more = false;
  std::string warning;
  SqlError error = session.scrub(more, warning);
  if (!error.ok() || more) return error;
  if (!warning.empty()) KEELSON_LOG(logger_, kWarn, warning);
  stage_ = Stage::kFinish;
  return {};
}

SqlError Reencryption::truncate_wal(Session& session, bool& done) {
  constexpr int64_t kWarnEvery = 150;  // about 30 s
  bool blocked = false;
  SqlError error = session.truncate_wal(blocked);
  done = error.ok() && !blocked;
  blocked_ = blocked ? blocked_ + 1 : 0;
  if (blocked && blocked_ % kWarnEvery == 0) {
    KEELSON_LOG(logger_, kWarn,
                "a long read transaction keeps old data in the database's WAL; the encryption "
                "change completes when that transaction ends");
  }
  return error;
}

// Removing a seed cannot be undone, so the table has the last word on whether it is unused.
SqlError Reencryption::finish(Session& session) {
  bool done = false;
  SqlError error = truncate_wal(session, done);
  if (!done) return error;
  error = session.execute(sql(statements::kSeedsInUse), {}, [&](const Row& row) {
    done = done && target_->writes_with(crypt::SeedId(static_cast<uint64_t>(row.integer(0))));
  });
  if (!error.ok()) return error;
  if (done) {
    encryption_.key_manager()->finish_reencryption(*target_);
  } else {
    encryption_.key_manager()->refresh_soon();
  }
  restart();
  return scrub_erased_keys(session);
}

// The keyring is written with Session::erase_securely(), so only the WAL has its old versions.
SqlError Reencryption::scrub_erased_keys(Session& session) {
  const std::shared_ptr<const crypt::Keys> keys = encryption_.keys();
  if (keys->scrubbed() || !keys->reencrypted()) return {};
  bool done = false;
  SqlError error = truncate_wal(session, done);
  if (done) encryption_.key_manager()->note_scrubbed(*keys);
  return error;
}

}  // namespace keelson::sql
