#include "backends/sql/crypt/reencryption.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/sql/crypt/keyring_fence.h"
#include "backends/sql/tables/log_table.h"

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

absl::StatusOr<bool> Reencryption::advance(Session& session, base::MonotonicTime now) {
  KEELSON_ASSIGN_OR_RETURN(const bool more, take_step(session, now));
  if (encryption_.configured()) encryption_.key_manager()->report_progress(progress());
  return more;
}

void Reencryption::report_failure(std::string_view what, const absl::Status& status) {
  if (!encryption_.configured()) return;
  encryption_.key_manager()->report_progress("database maintenance failed (" + std::string(what) +
                                             "): " + base::error_text(status));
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

absl::StatusOr<bool> Reencryption::take_step(Session& session, base::MonotonicTime now) {
  KEELSON_ASSIGN_OR_RETURN(const bool active, begin(session));
  switch (active ? stage_ : Stage::kNone) {
    case Stage::kNone:
      KEELSON_RETURN_IF_ERROR(scrub_erased_keys(session));
      return false;
    case Stage::kRows:
      KEELSON_RETURN_IF_ERROR(rewrite_rows(session));
      return true;
    case Stage::kLog:
      KEELSON_RETURN_IF_ERROR(check_log_truncated(session, now));
      return false;
    case Stage::kWal: {
      // While a reader holds the WAL, rewriting the file would only add a copy of it to the WAL.
      KEELSON_ASSIGN_OR_RETURN(const bool truncated, try_truncate_wal(session));
      if (truncated) stage_ = Stage::kScrub;
      return truncated;
    }
    case Stage::kScrub:
      KEELSON_RETURN_IF_ERROR(scrub(session));
      return true;
    case Stage::kFinish:
      KEELSON_RETURN_IF_ERROR(finish(session));
      break;
  }
  return false;
}

// Whether there is anything to do now.
absl::StatusOr<bool> Reencryption::begin(Session& session) {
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
  KEELSON_RETURN_IF_ERROR(session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(lock_head(session));
    KEELSON_ASSIGN_OR_RETURN(until_, session.query_integer("SELECT max(seq) FROM {s}log_head"));
    return absl::OkStatus();
  }));
  KEELSON_LOG(logger_, kInfo,
              "re-encryption started: stored data is brought to conform to the configuration");
  target_ = current;
  after_ = {-1, -1};
  stage_ = Stage::kRows;
  return true;
}

absl::Status Reencryption::rewrite_rows(Session& session) {
  // A key can have megabytes, so the number of rows to read follows from their sizes.
  int64_t count = 0, key_bytes = 0;
  KEELSON_RETURN_IF_ERROR(session.execute(
      "SELECT coalesce(length({key}), 0) FROM {s}kv WHERE {after} ORDER BY main, sub LIMIT 2000",
      {after_.main, after_.sub}, [&](const Row& row) {
        if (key_bytes < kReencryptBatchBytes) ++count;
        key_bytes += row.integer(0);
      }));
  if (count == 0) {
    stage_ = Stage::kLog;
    return absl::OkStatus();
  }
  std::vector<RowRevision> outdated;
  RowRevision last = after_;
  const auto on_row = [&](const Row& row) {
    last = {row.integer(0), row.integer(1)};
    if (row.null(3)) return;
    const crypt::SeedId seed = seed_for(*target_, row.integer(2) != 0, row.bytes(3));
    if (static_cast<int64_t>(seed.value()) == row.integer(4)) return;
    outdated.push_back(last);
  };
  // Without the sizes of the values: MySQL would read them all, for each batch again.
  KEELSON_RETURN_IF_ERROR(
      session.execute("SELECT main, sub, tombstone, {key}, coalesce(seed, 0) "
                      "FROM {s}kv WHERE {after} ORDER BY main, sub LIMIT $3",
                      {after_.main, after_.sub, count}, on_row));
  const auto rewrite_all = [&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(session.lock(true).status());
    KEELSON_RETURN_IF_ERROR(check_keyring(session, *target_));
    int64_t bytes = 0;
    for (const RowRevision& row : outdated) {
      KEELSON_ASSIGN_OR_RETURN(const int64_t size, rewrite(session, row));
      if ((bytes += size) < kReencryptBatchBytes) continue;
      last = row;
      break;
    }
    return absl::OkStatus();
  };
  absl::Status status = outdated.empty() ? absl::OkStatus() : session.transaction(rewrite_all);
  if (status.code() == kStaleKeyring) {
    restart();
    encryption_.key_manager()->refresh_soon();
  }
  if (status.ok()) after_ = last;
  return status;
}

// Returns the size of the value. A compaction may have deleted the row in the meantime.
absl::StatusOr<int64_t> Reencryption::rewrite(Session& session, const RowRevision& row) {
  std::string key, value;
  bool exists = false, encrypted = false;
  KEELSON_RETURN_IF_ERROR(session.execute(
      "SELECT {key}, value, coalesce(seed, 0) FROM {s}kv WHERE main = $1 AND sub = $2",
      {row.main, row.sub}, [&](const Row& columns) {
        exists = true;
        key = columns.bytes(0);
        value = columns.bytes(1);
        encrypted = columns.integer(2) != 0;
      }));
  if (!exists) return int64_t{0};
  const crypt::DataContext context = context_of(row, key);
  if (std::string decrypted; encrypted) {
    const absl::Status status = decrypt_value(*encryption_.keys(), context, value, decrypted);
    if (!status.ok()) return error(kRejected, base::error_text(status));
    value = std::move(decrypted);
  } else if (const absl::Status status = encryption_.keys()->check_plaintext(key); !status.ok()) {
    // Encrypting a planted value would make it look genuine.
    return error(kRejected, base::error_text(status));
  }
  const crypt::SeedId seed = target_->seed_for(key);
  if (seed != crypt::SeedId()) {
    std::string envelope;
    target_->encrypt(seed, context, value, envelope);
    value = std::move(envelope);
  }
  KEELSON_RETURN_IF_ERROR(
      session.execute("UPDATE {s}kv SET value = $3, seed = $4 WHERE main = $1 AND sub = $2",
                      {row.main, row.sub, Bytes{value}, static_cast<int64_t>(seed.value())}));
  return static_cast<int64_t>(value.size());
}

absl::Status Reencryption::check_log_truncated(Session& session, base::MonotonicTime now) {
  if (now < next_) return absl::OkStatus();
  next_ = now + kCheckpointPollInterval;
  KEELSON_ASSIGN_OR_RETURN(const int64_t first,
                           session.query_integer("SELECT min(seq) FROM {s}log"));
  if (first == 0 || first > until_) stage_ = Stage::kWal;
  return absl::OkStatus();
}

absl::Status Reencryption::scrub(Session& session) {
  std::string warning;
  KEELSON_ASSIGN_OR_RETURN(const bool more, session.scrub(warning));
  if (more) return absl::OkStatus();
  if (!warning.empty()) KEELSON_LOG(logger_, kWarn, warning);
  stage_ = Stage::kFinish;
  return absl::OkStatus();
}

absl::StatusOr<bool> Reencryption::try_truncate_wal(Session& session) {
  constexpr int64_t kWarnEvery = 150;  // about 30 s
  KEELSON_ASSIGN_OR_RETURN(const bool blocked, session.truncate_wal());
  blocked_ = blocked ? blocked_ + 1 : 0;
  if (blocked && blocked_ % kWarnEvery == 0) {
    KEELSON_LOG(logger_, kWarn,
                "a long read transaction keeps old data in the database's WAL; the encryption "
                "change completes when that transaction ends");
  }
  return !blocked;
}

// Removing a seed cannot be undone, so the table has the last word on whether it is unused.
absl::Status Reencryption::finish(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(bool done, try_truncate_wal(session));
  if (!done) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(
      session.execute("SELECT DISTINCT seed FROM {s}kv WHERE seed <> 0", {}, [&](const Row& row) {
        done = done && target_->writes_with(crypt::SeedId(static_cast<uint64_t>(row.integer(0))));
      }));
  if (done) {
    encryption_.key_manager()->finish_reencryption(*target_);
  } else {
    encryption_.key_manager()->refresh_soon();
  }
  restart();
  return scrub_erased_keys(session);
}

// The keyring is written with Session::erase_securely(), so only the WAL has its old versions.
absl::Status Reencryption::scrub_erased_keys(Session& session) {
  const std::shared_ptr<const crypt::Keys> keys = encryption_.keys();
  if (keys->scrubbed() || !keys->reencrypted()) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const bool truncated, try_truncate_wal(session));
  if (truncated) encryption_.key_manager()->note_scrubbed(*keys);
  return absl::OkStatus();
}

}  // namespace keelson::sql
