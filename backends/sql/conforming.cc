#include "backends/sql/conforming.h"

#include <array>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/sql/keyring_fence.h"
#include "backends/sql/statements.h"

namespace keelson::sql {

namespace {

// Values that one transaction writes anew; SQLite's one writer waits for it.
constexpr int64_t kReencryptBatchBytes = int64_t{1} << 20;
constexpr base::Duration kBetweenSteps = std::chrono::seconds(1);

}  // namespace

void Conforming::heard(bool agree, bool first) {
  agree_ = agree;
  first_ = first;
  // One of them may have made new seeds.
  if (!agree && sealing_.possible()) sealing_.keeper()->refresh_soon();
}

SqlError Conforming::go_on(Session& session, base::MonotonicTime now, bool& more) {
  more = false;
  SqlError error;
  if (!begin(session, error)) return error.ok() ? scrub_erased_keys(session) : error;
  switch (stage_) {
    case Stage::kNone:
      break;
    case Stage::kRows:
      more = true;
      return rows(session);
    case Stage::kLog:
      return look_at_log(session, now);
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
bool Conforming::begin(Session& session, SqlError& error) {
  crypt::Keeper* keeper = sealing_.keeper();
  if (keeper == nullptr || !keeper->due()) {
    stage_ = Stage::kNone;
    return false;
  }
  const std::shared_ptr<const crypt::Keys> now = sealing_.writing();
  if (!agree_ || !now->same_rules(*keeper->keys())) return false;
  if (!first_) {
    keeper->refresh_soon();  // it may be done
    return false;
  }
  if (stage_ != Stage::kNone && target_->same_rules(*now)) return true;
  // Appends under way are waited for: everything behind them is sealed as it should be.
  error = session.begin();
  if (error.ok()) error = session.execute(sql(statements::kLockHead));
  if (error.ok()) {
    error = session.execute(sql(statements::kHeadSeq), {},
                            [&](const Row& row) { until_ = row.integer(0); });
  }
  if (error.ok()) error = session.commit();
  if (!error.ok()) return false;
  KEELSON_LOG(logger_, kInfo, "stored data are brought to conform to the encryption configuration");
  target_ = now;
  after_ = {-1, -1};
  stage_ = Stage::kRows;
  return true;
}

SqlError Conforming::rows(Session& session) {
  std::vector<std::pair<RowRevision, std::string>> wrong;
  int64_t held = 0;
  bool any = false;
  const std::array<Param, 2> behind = {after_.main, after_.sub};
  RowRevision last = after_;
  SqlError error = session.execute(sql(statements::kSeedsOfRows), behind, [&](const Row& row) {
    if (held >= kReencryptBatchBytes) return;
    any = true;
    last = {row.integer(0), row.integer(1)};
    if (row.null(3)) return;
    const crypt::SeedId seed = seed_for(*target_, row.integer(2) != 0, row.bytes(3));
    if (static_cast<int64_t>(seed.value()) == row.integer(4)) return;
    wrong.emplace_back(last, row.bytes(3));
    held += row.integer(5);
  });
  if (error.ok() && !wrong.empty()) {
    bool taken = false;
    error = session.begin();
    if (error.ok()) error = session.lock(true, taken);
    if (error.ok()) error = check_keyring(database_, session, *target_);
    for (const auto& [row, key] : wrong) {
      if (error.ok()) error = rewrite(session, row, key);
    }
    if (error.ok()) error = session.commit();
  }
  if (error.failure == Failure::kStaleKeyring) {
    restart();
    sealing_.keeper()->refresh_soon();
  }
  if (!error.ok()) return error;
  after_ = last;
  if (!any) stage_ = Stage::kLog;
  return {};
}

// A compaction may have taken the row meanwhile.
SqlError Conforming::rewrite(Session& session, const RowRevision& row, const std::string& key) {
  const std::array<Param, 2> which = {row.main, row.sub};
  std::string value;
  bool there = false, sealed = false;
  SqlError error = session.execute(sql(statements::kValueOfRow), which, [&](const Row& columns) {
    there = true;
    value = columns.bytes(0);
    sealed = columns.integer(1) != 0;
  });
  if (!error.ok() || !there) return error;
  const crypt::Place place = place_of(row, key);
  if (std::string opened; sealed) {
    std::string wrong = open_value(*sealing_.keys(), place, value, opened);
    if (!wrong.empty()) return {Failure::kRefused, std::move(wrong)};
    value = std::move(opened);
  } else if (const absl::Status status = sealing_.keys()->check_plaintext(key); !status.ok()) {
    // Encrypting a planted value would make it look genuine.
    return {Failure::kRefused, base::error_text(status)};
  }
  const crypt::SeedId seed = target_->writer(key);
  if (seed != crypt::SeedId()) {
    std::string envelope;
    target_->seal(seed, place, value, envelope);
    value = std::move(envelope);
  }
  const std::array<Param, 4> columns = {row.main, row.sub, Bytes{value},
                                        static_cast<int64_t>(seed.value())};
  return session.execute(sql(statements::kSealRow), columns);
}

SqlError Conforming::look_at_log(Session& session, base::MonotonicTime now) {
  if (now < next_) return {};
  next_ = now + kBetweenSteps;
  int64_t first = 0;
  SqlError error = session.execute(sql(statements::kFirstOfLog), {},
                                   [&](const Row& row) { first = row.integer(0); });
  if (error.ok() && (first == 0 || first > until_)) stage_ = Stage::kWal;
  return error;
}

SqlError Conforming::scrub(Session& session) {
  bool more = false;
  std::string left;
  SqlError error = session.scrub(more, left);
  if (!error.ok() || more) return error;
  if (!left.empty()) KEELSON_LOG(logger_, kWarn, left);
  stage_ = Stage::kFinish;
  return {};
}

SqlError Conforming::truncate_wal(Session& session, bool& done) {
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
SqlError Conforming::finish(Session& session) {
  bool done = false;
  SqlError error = truncate_wal(session, done);
  if (!done) return error;
  error = session.execute(sql(statements::kSeedsInUse), {}, [&](const Row& row) {
    done = done && target_->writes_with(crypt::SeedId(static_cast<uint64_t>(row.integer(0))));
  });
  if (!error.ok()) return error;
  if (done) {
    sealing_.keeper()->settle(*target_);
  } else {
    sealing_.keeper()->refresh_soon();
  }
  restart();
  return scrub_erased_keys(session);
}

// The keyring is written with Session::erase_securely(), so only the WAL has its old versions.
SqlError Conforming::scrub_erased_keys(Session& session) {
  const std::shared_ptr<const crypt::Keys> keys = sealing_.keys();
  if (keys->scrubbed() || !keys->settled()) return {};
  bool done = false;
  SqlError error = truncate_wal(session, done);
  if (done) sealing_.keeper()->note_scrubbed(*keys);
  return error;
}

}  // namespace keelson::sql
