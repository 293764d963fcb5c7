#include "backends/sql/tables/loader.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "backends/sql/tables/schema.h"

namespace keelson::sql {

using backends::Bucket;

namespace {

// Client libraries hold a whole result in memory.
constexpr int64_t kBytesPerRead = int64_t{4} << 20;
constexpr int64_t kRowsPerRead = 2000;
// MySQL reads a value to measure it. This much is still in its cache when the values are fetched.
constexpr int64_t kBytesPerPlan = int64_t{16} << 20;
constexpr int64_t kMaxRowsPerPlan = 20000;

absl::Status incomplete(const std::string& detail) {
  return error(kRejected, "the database is incomplete: table " + detail +
                              "; if a dump is being restored, wait for it to finish");
}

}  // namespace

absl::StatusOr<std::unique_ptr<Loader>> Loader::open(Session& session,
                                                     std::shared_ptr<const crypt::Keys> keys) {
  std::unique_ptr<Loader> loader(new Loader(session, std::move(keys)));
  KEELSON_ASSIGN_OR_RETURN(loader->header_, read_header(session));
  if (loader->header_.phase == CheckpointPhase::kApplying) {
    KEELSON_ASSIGN_OR_RETURN(loader->journal_, Journal::read(session));
  }
  KEELSON_ASSIGN_OR_RETURN(loader->meta_, loader->read_small_bucket(Bucket::kMeta));
  KEELSON_RETURN_IF_ERROR(loader->check_complete());
  return loader;
}

absl::Status Loader::check_complete() {
  constexpr std::string_view kKeyedTables[] = {"kv", "etcd_rows", "log"};
  KEELSON_ASSIGN_OR_RETURN(const std::string keyless,
                           session_.find_table_without_key(kKeyedTables));
  if (!keyless.empty()) return incomplete(keyless + " has no primary key");
  if (header_.applied_index == 0) return absl::OkStatus();  // the log's hashes vouch for all of it
  if (meta_.empty()) return incomplete("etcd_rows has no meta bucket");
  KEELSON_ASSIGN_OR_RETURN(Revision reached, session_.query_integer("SELECT max(main) FROM {s}kv"));
  reached = std::max<Revision>(reached, 1);  // the revision of an empty store
  // etcd before 3.5.16 removed a tombstone at the compaction revision.
  const auto compacted = meta_.find("scheduledCompactRev");
  if (compacted != meta_.end() && compacted->second.size() >= 17)
    reached = std::max(reached, revision_of(compacted->second).main);
  if (reached >= header_.revision) return absl::OkStatus();
  return incomplete(absl::StrCat("kv ends at revision ", reached, ", but the checkpoint is at ",
                                 header_.revision));
}

absl::StatusOr<RowMap> Loader::read_small_bucket(Bucket bucket) {
  KEELSON_ASSIGN_OR_RETURN(StoredBucket stored, read_bucket(session_, bucket));
  journal_.overlay(bucket, stored);
  return join_bucket(std::move(stored));
}

void Loader::rows(Bucket bucket, const backends::RowVisitor& visit) {
  if (!failure_.ok()) return;
  absl::Status status;
  if (bucket == Bucket::kKey) {
    status = read_key_rows(visit);
  } else if (const absl::StatusOr<RowMap> rows = read_small_bucket(bucket); rows.ok()) {
    for (const auto& [key, value] : *rows) {
      if (!visit(key, value)) break;
    }
  } else {
    status = rows.status();
  }
  failure_.Update(base::with_context("cannot read the checkpoint tables", status));
}

absl::Status Loader::read_key_rows(const backends::RowVisitor& visit) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, read_schema_version(session_));
  encrypted_ = version == kEncryptedVersion;
  const std::string statement = absl::StrCat(
      "SELECT main, sub, tombstone, {key}, create_revision, version, value, lease",
      encrypted_ ? ", seed" : "", " FROM {s}kv WHERE {after} ORDER BY main, sub LIMIT $3");
  const Revision end = header_.phase == CheckpointPhase::kStaging
                           ? header_.revision
                           : std::numeric_limits<Revision>::max();
  const std::vector<RowRevision> removed = journal_.removed_key_rows();
  RowRevision last{-1, -1};
  std::string key, value;
  bool more = true;
  backends::RowTotals read;
  const auto on_row = [&](const Row& row) {
    last = {row.integer(0), row.integer(1)};
    if (!more || std::ranges::binary_search(removed, last)) return;
    to_bucket_row(row, decrypt(row), key, value);
    ++read.rows;
    read.bytes += static_cast<int64_t>(key.size() + value.size());
    more = failure_.ok() && visit(key, value);
  };
  while (true) {
    KEELSON_ASSIGN_OR_RETURN(const std::vector<int64_t> reads, plan_reads(last, end));
    if (reads.empty()) return absl::OkStatus();
    for (const int64_t count : reads) {
      KEELSON_RETURN_IF_ERROR(session_.execute(statement, {last.main, last.sub, count}, on_row));
      if (!more) return absl::OkStatus();
      if (progress_) progress_(read, last.main);
    }
  }
}

// How many of the next rows to read at a time. A row can have a few bytes or megabytes.
absl::StatusOr<std::vector<int64_t>> Loader::plan_reads(const RowRevision& after, Revision last) {
  constexpr std::string_view kSizes =
      "SELECT length(value) + coalesce(length({key}), 0) FROM {s}kv "
      "WHERE {after} AND main <= $3 ORDER BY main, sub LIMIT $4";
  std::vector<int64_t> counts;
  int64_t bytes = 0, total = 1;
  KEELSON_RETURN_IF_ERROR(
      session_.execute(kSizes, {after.main, after.sub, last, rows_per_plan_}, [&](const Row& row) {
        const int64_t size = row.integer(0);
        if (counts.empty() || bytes + size > kBytesPerRead || counts.back() == kRowsPerRead) {
          counts.push_back(0);
          bytes = 0;
        }
        ++counts.back();
        bytes += size;
        total += size;
      }));
  rows_per_plan_ = std::clamp<int64_t>(rows_per_plan_ * kBytesPerPlan / total, 1,
                                       std::min(4 * rows_per_plan_, kMaxRowsPerPlan));
  return counts;
}

// Reports errors in failure_.
std::string_view Loader::decrypt(const Row& row) {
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

}  // namespace keelson::sql
