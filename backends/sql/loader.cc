#include "backends/sql/loader.h"

#include <algorithm>
#include <array>

#include "api/base/status.h"
#include "backends/sql/key_row.h"
#include "backends/sql/statements.h"

namespace keelson::sql {

namespace {

// An answer is held whole by PostgreSQL's client, twice as long as the bytes in it.
constexpr int64_t kPortionBytes = int64_t{4} << 20;
constexpr int64_t kPortionRows = 2000;

SqlError incomplete(const std::string& detail) {
  return {Failure::kRefused, "the database is incomplete: table " + detail +
                                 "; if a dump is being restored, wait for it to finish"};
}

}  // namespace

SqlError read_header(const Database& database, Session& session, CheckpointHeader& out) {
  return session.ask_writable(database.expand(statements::kCheckpoint), {}, [&](const Row& row) {
    out.at.seq = row.integer(0);
    out.applied_index = static_cast<uint64_t>(row.integer(1));
    out.at.next_index = static_cast<uint64_t>(row.integer(2));
    out.at.hash = row.bytes(3);
    out.revision = row.integer(4);
    out.finished_compact = row.integer(5);
  });
}

SqlError check_whole(const Database& database, Session& session, const CheckpointHeader& header) {
  for (const std::string table : {"kv", "etcd_rows", "log"}) {
    bool there = false;
    SqlError error = session.has_keys(table, there);
    if (!error.ok() || !there)
      return error.ok() ? incomplete(table + " has no primary key") : error;
  }
  if (header.applied_index == 0) return {};  // all is in the log, whose chain tells
  bool meta = false;
  Revision reached = 1;  // of a store that nobody has written to
  const Param name = Text{backends::bucket_name(backends::Bucket::kMeta)};
  SqlError error =
      session.execute(database.expand(statements::kBucketRows), {&name, 1}, [&](const Row& row) {
        meta = true;
        if (row.bytes(0) == "scheduledCompactRev" && row.bytes(1).size() >= 17) {
          reached = std::max(reached, revision_of(row.bytes(1)).main);
        }
      });
  if (error.ok() && !meta) return incomplete("etcd_rows has no meta bucket");
  if (error.ok()) {
    error = session.execute(database.expand(statements::kLastRevision), {},
                            [&](const Row& row) { reached = std::max(reached, row.integer(0)); });
  }
  if (!error.ok() || reached >= header.revision) return error;
  return incomplete("kv ends at revision " + std::to_string(reached) +
                    ", but the checkpoint is at " + std::to_string(header.revision));
}

bool Loader::check(const SqlError& error) {
  failure_.Update(base::with_context("cannot read the checkpoint tables", error.status()));
  return failure_.ok();
}

void Loader::rows(backends::Bucket bucket, const backends::RowVisitor& visit) {
  if (!failure_.ok()) return;
  if (bucket == backends::Bucket::kKey) return key_rows(visit);
  bool on = true;
  const Param name = Text{backends::bucket_name(bucket)};
  check(session_.execute(database_.expand(statements::kBucketRows), {&name, 1},
                         [&](const Row& row) { on = on && visit(row.bytes(0), row.bytes(1)); }));
}

// In portions, so that neither side holds the whole table as one answer. How many rows make one is
// asked beforehand: they may have a few bytes each or megabytes.
void Loader::key_rows(const backends::RowVisitor& visit) {
  check(session_.execute(database_.expand(statements::kSchemaVersionOf), {}, [&](const Row& row) {
    encrypted_ = row.integer(0) == kEncryptedVersion;
  }));
  if (!failure_.ok()) return;
  const std::string sql =
      database_.expand(encrypted_ ? statements::kEncryptedKeyRows : statements::kKeyRows);
  RowRevision last{-1, -1};
  std::string key, value;
  bool on = true;
  backends::RowTotals read;
  std::vector<int64_t> portions;
  do {
    portions.clear();
    if (!check(cut(last, portions))) return;
    for (int64_t rows : portions) {
      const std::array<Param, 3> next = {last.main, last.sub, rows};
      const SqlError error = session_.execute(sql, next, [&](const Row& row) {
        last = {row.integer(0), row.integer(1)};
        to_bucket_row(row, open(row), key, value);
        ++read.rows;
        read.bytes += static_cast<int64_t>(key.size() + value.size());
        on = on && failure_.ok() && visit(key, value);
      });
      if (!check(error) || !on) return;
      if (progress_) progress_(read, last.main);
    }
  } while (!portions.empty());
}

std::string_view Loader::open(const Row& row) {
  constexpr int kTombstone = 2, kKey = 3, kValue = 6, kSeed = 8;
  const std::string_view value = row.bytes(kValue);
  const int64_t seed = encrypted_ && !row.null(kSeed) ? row.integer(kSeed) : 0;
  const bool has_value = !row.null(kKey) && row.integer(kTombstone) == 0;
  if (has_value && scan_result_ != nullptr) {
    scan_result_->add_row(*keys_, row.bytes(kKey), crypt::SeedId(static_cast<uint64_t>(seed)),
                          value.size() - (seed == 0 ? 0 : crypt::kEnvelopeBytes));
  } else if (has_value && seed == 0 && failure_.ok()) {
    failure_ = keys_->admit_plaintext(row.bytes(kKey));
  }
  if (seed == 0) return value;
  const crypt::DataContext context = context_of({row.integer(0), row.integer(1)}, row.bytes(kKey));
  failure_.Update(decrypt_value(*keys_, context, value, decrypted_));
  return decrypted_;
}

// The rows behind `after`, or the next ones of many, as numbers of rows to ask for at once.
SqlError Loader::cut(const RowRevision& after, std::vector<int64_t>& portions) {
  const std::array<Param, 2> behind = {after.main, after.sub};
  int64_t held = 0;
  return session_.execute(database_.expand(statements::kKeySizes), behind, [&](const Row& row) {
    const int64_t size = row.integer(0);
    if (portions.empty() || held + size > kPortionBytes || portions.back() == kPortionRows) {
      portions.push_back(0);
      held = 0;
    }
    ++portions.back();
    held += size;
  });
}

}  // namespace keelson::sql
