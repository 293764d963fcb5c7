#include "backends/sql/seed_table.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "backends/sql/keyring_fence.h"
#include "backends/sql/loader.h"
#include "backends/sql/statements.h"

namespace keelson::sql {

using crypt::SeedBook;

std::string SeedTable::update(absl::FunctionRef<std::string(SeedBook& book)> change) {
  base::Lock lock(update_mutex_);
  published_.reset();
  std::unique_ptr<Session> session;
  std::string wrong;
  SqlError error = database_.connect(false, session);
  if (error.ok()) {
    error = run(*session, change, wrong);
    session->rollback();
  }
  // Only now, or a heartbeat could announce a file that is then refused.
  base::Lock own_lock(mutex_);
  if (error.ok() && wrong.empty() && published_) own_.keys = *published_;
  told_.clear();
  return error.ok() ? wrong : "the seeds of sealed data in the database: " + error.text;
}

// A KMS plugin may take seconds, and nobody waits for the lock so long: `change` works on what was
// read before, and its result counts if that is still so.
SqlError SeedTable::run(Session& session, absl::FunctionRef<std::string(SeedBook& book)> change,
                        std::string& wrong) {
  std::optional<Stored> before;
  Stored now;
  SeedBook book;
  std::string refusal;
  for (;;) {
    SqlError error = lock_and_read(session, now);
    if (!error.ok()) return error;
    if (now == before) break;
    session.rollback();
    book = now.book;
    others_ = now.others;
    before = std::move(now);
    refusal = change(book);
  }
  wrong = std::move(refusal);
  return wrong.empty() ? write(session, now, book) : SqlError();
}

absl::StatusOr<SeedBook> SeedTable::read() {
  std::unique_ptr<Session> session;
  Stored stored;
  SqlError error = database_.connect(false, session);
  if (error.ok()) error = read_keyring(*session, stored);
  if (!error.ok()) return absl::UnavailableError("cannot read the keyring: " + error.text);
  return std::move(stored.book);
}

SqlError SeedTable::read_keyring(Session& session, Stored& out) {
  SqlError error = session.has_table("seeds", out.there);
  if (!error.ok() || !out.there) return error;
  bool valid = true;
  error = session.execute(sql(statements::kSeeds), {},
                          [&](const Row& row) { valid = crypt::decode(row.text(0), out.book); });
  if (valid) return error;
  return {Failure::kRefused, "the table seeds is corrupt, or was written by a newer release"};
}

SqlError SeedTable::lock_and_read(Session& session, Stored& out) {
  out = {};
  bool taken = false;
  SqlError error = session.begin();
  if (error.ok()) error = session.lock(true, taken);
  if (error.ok()) error = read_keyring(session, out);
  if (!error.ok() || database_.exclusive()) return error;
  // Whatever has delayed this instance's heartbeat may have delayed the others' too.
  int64_t delay = 0;
  const Param id = instance_;
  error = session.execute(sql(statements::kHeartbeatAge), {&id, 1},
                          [&](const Row& row) { delay = row.integer(0); });
  if (!error.ok()) return error;
  const Param age = kLiveMilliseconds + std::max(delay, extra_liveness_ms_.load());
  return session.execute(sql(statements::kLive), {&age, 1}, [&](const Row& row) {
    if (row.integer(7) == instance_) return;
    out.others.push_back(decode_standing(row.null(6) ? "" : row.text(6)).keys);
    out.others.back().name = row.text(1);
  });
}

SqlError SeedTable::write(Session& session, const Stored& before, const SeedBook& book) {
  const bool same = book == before.book;
  SqlError error;
  if (!same) error = put(session, book, before.there);
  if (error.ok() && before.book.epoch == 0 && book.epoch > 0 && !database_.exclusive())
    error = fence_legacy_instances(database_, session);
  if (error.ok()) error = update_fence(database_, session, book);
  if (error.ok() && published_) {
    base::Lock lock(mutex_);
    const std::string text = encode(Standing{own_.writes, *published_});
    lock.unlock();
    error = store_standing(session, text);
  }
  // Others are told again later on, and nothing else was to be written.
  if (error.failure == Failure::kNoWrites && same) return {};
  return error.ok() ? session.commit() : error;
}

SqlError SeedTable::put(Session& session, const SeedBook& book, bool there) {
  if (!there) {
    for (std::string_view statement : sealing_migration().statements) {
      if (SqlError error = session.execute(sql(statement)); !error.ok()) return error;
    }
  }
  const Param version = int64_t{kSealedVersion};
  const std::string text = crypt::encode(book, !database_.exclusive());
  const Param value = Text{text};
  SqlError error = session.erase_securely();
  if (error.ok()) error = session.execute(sql(statements::kSetVersion), {&version, 1});
  return error.ok() ? session.execute(sql(statements::kPutSeeds), {&value, 1}) : error;
}

std::string SeedTable::count(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                             crypt::Tally& out) {
  out = {};
  std::unique_ptr<Session> session;
  CheckpointHeader header;
  SqlError error = database_.connect(false, session);
  if (error.ok()) error = session->begin(Isolation::kSnapshot);
  if (error.ok()) error = read_header(database_, *session, header);
  if (!error.ok()) return error.text;
  out.revision = header.revision;
  Loader rows(database_, *session, header, keys);
  rows.count_into(&out);
  rows.rows(backends::Bucket::kKey, [](std::string_view, std::string_view) { return true; });
  error = rows.error();
  if (error.ok() && depth == crypt::ScanDepth::kWithLog)
    error = count_log(*session, *keys, header.at.seq, out);
  session->rollback();
  return error.text;
}

SqlError SeedTable::count_log(Session& session, const crypt::Keys& keys, int64_t after,
                              crypt::Tally& out) {
  std::string failure, opened;
  std::vector<std::string_view> commands;
  const auto visit = [&](const Row& row) {
    if (!failure.empty()) return;
    after = row.integer(0);
    std::string_view plain = row.bytes(6);
    const std::string_view envelope = envelope_of(plain);
    if (!envelope.empty()) {
      const auto result = keys.open(place_of({row.integer(1), row.integer(2)}), envelope, opened);
      if (result != crypt::Keys::Opened::kOpened) failure = crypt::Keys::why_not(result, envelope);
      plain = opened;
    }
    if (failure.empty() && !split_commands(plain, row.integer(4), commands))
      failure = "the commands are malformed";
    if (failure.empty()) out.add_record(keys, commands, crypt::seed_of(envelope));
  };
  for (int64_t before = -1; before != after && failure.empty();) {
    before = after;
    const Param seq = after;
    SqlError error = session.execute(sql(statements::kTail), {&seq, 1}, visit);
    if (!error.ok()) return error;
  }
  if (failure.empty()) return {};
  return {Failure::kRefused, failure + ", batch " + std::to_string(after) + " of the log"};
}

void SeedTable::writes_with(const std::string& mark) {
  base::Lock lock(mutex_);
  own_.writes = mark;
}

std::string SeedTable::standing() const {
  base::Lock lock(mutex_);
  return encode(own_);
}

SqlError SeedTable::store_standing(Session& session, const std::string& text) {
  const std::array<Param, 2> row = {instance_, Text{text}};
  return session.execute(sql(statements::kTellKeys), row);
}

SqlError SeedTable::tell(Session& session) {
  std::string now = standing();
  {
    base::Lock lock(mutex_);
    if (now == told_) return {};
  }
  SqlError error = store_standing(session, now);
  base::Lock lock(mutex_);
  if (error.ok()) told_ = std::move(now);
  return error;
}

}  // namespace keelson::sql
