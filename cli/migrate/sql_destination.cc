// Keelson's tables in an SQL database. The last transaction turns them into a store.
#include <algorithm>
#include <memory>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/sql/crypt/keyring_fence.h"
#include "backends/sql/crypt/keyring_table.h"
#include "backends/sql/tables/found_store.h"
#include "backends/sql/tables/kv_table.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/schema.h"
#include "cli/migrate/destination.h"
#include "cli/migrate/outgoing.h"
#include "cli/migrate/sql_claim.h"

namespace keelson::migrate {

using backends::Bucket;

namespace {

class SqlDestination final : public Destination {
 public:
  SqlDestination(Endpoint to, std::string schema, const Parts& parts)
      : to_(std::move(to)), parts_(parts), claim_(to_, std::move(schema), parts) {}

  bool leaderless() const override { return true; }

  absl::Status prepare() override { return claim_.acquire(); }
  void set_source(const sql::CopySource& source) override { source_ = source; }

  absl::Status write(const State& state, const ProgressFn& progress) override {
    const std::unique_ptr<backends::CheckpointSource> rows = state.rows();
    Outgoing::Own own;
    own.index = std::max(own.index, rows->index());
    own.extensions = true;
    own.starts_log = true;
    Outgoing outgoing(*rows, std::move(own));
    outgoing.tell(progress, static_cast<uint64_t>(state.engine().live_row_bytes()));
    KEELSON_RETURN_IF_ERROR(claim_.begin_write());
    return with_endpoint(write_tables(outgoing, *state.keys()));
  }

  absl::Status read_back(State& state) override {
    const auto rows = sql::Loader::open(*at_.session, state.keys());
    return with_endpoint(rows.ok() ? state.install(**rows) : rows.status());
  }

  absl::Status finish() override {
    KEELSON_RETURN_IF_ERROR(claim_.before_commit());
    const absl::Status status = at_.session->commit();
    if (status.code() != sql::kConnectionLost) return with_endpoint(status);
    return with_endpoint(sql::error(
        status.code(), base::error_text(status) +
                           " (the commit may have succeeded: the destination is either empty or "
                           "complete; run this command again to find out)"));
  }

 private:
  absl::Status with_endpoint(const absl::Status& status) const {
    return base::with_context(shown(to_), status);
  }

  absl::Status write_tables(const Outgoing& rows, const crypt::Keys& keys) {
    sql::Session& session = *at_.session;
    sql::TransactionChain chain(session, {.owner = static_cast<int64_t>(parts_.random.next() >> 1),
                                          .after_begin = [&] { return claim_.exclude_servers(); }});
    KEELSON_RETURN_IF_ERROR(sql::delete_key_rows_after(session, chain, -1));
    KEELSON_ASSIGN_OR_RETURN(const sql::CheckpointHeader empty, sql::read_header(session));
    if (keys.encrypts()) KEELSON_RETURN_IF_ERROR(sql::add_encryption_schema(session));
    KEELSON_RETURN_IF_ERROR(sql::insert_key_rows(
        session, chain, keys, [&](const auto& visit) { rows.rows(Bucket::kKey, visit); }));
    KEELSON_RETURN_IF_ERROR(write_buckets(rows, chain));
    // Last, so that an interrupted command leaves no keyring.
    if (keys.encrypts()) {
      const crypt::Keyring keyring = keys.portable_keyring();
      KEELSON_RETURN_IF_ERROR(sql::put_keyring(session, keyring, !at_.database->exclusive()));
      KEELSON_RETURN_IF_ERROR(sql::update_fence(session, keyring));
    }
    KEELSON_RETURN_IF_ERROR(move_head(rows, empty.at.seq));
    KEELSON_RETURN_IF_ERROR(chain.end());
    KEELSON_RETURN_IF_ERROR(sql::record_copy(session, source_));
    // A server with keys that was stopped before its first entry also leaves a keyring.
    KEELSON_ASSIGN_OR_RETURN(const crypt::Keyring stored, sql::read_keyring(session));
    return sql::set_schema_version(
        session, stored == crypt::Keyring() ? sql::kSchemaVersion : sql::kEncryptedVersion);
  }

  absl::Status write_buckets(const Outgoing& rows, sql::TransactionChain& chain) {
    sql::Journal journal;
    for (int i = 0; i < backends::kBucketCount; ++i) {
      const auto bucket = static_cast<Bucket>(i);
      if (bucket == Bucket::kKey) continue;
      sql::RowMap all;
      rows.rows(bucket, [&](std::string_view key, std::string_view value) {
        all.emplace(key, value);
        return true;
      });
      KEELSON_ASSIGN_OR_RETURN(const sql::StoredBucket left,
                               sql::read_bucket(*at_.session, bucket));
      journal.change_bucket(bucket, left,
                            sql::split_bucket(at_.database->dialect(), std::move(all), {}));
    }
    return journal.apply(*at_.session, chain);
  }

  // The log begins behind a batch 1 that nobody needs: all of it is in the tables.
  absl::Status move_head(const Outgoing& rows, int64_t old_seq) {
    sql::CheckpointHeader header{.at = {1, rows.index().value() + 1},
                                 .applied_index = rows.index().value(),
                                 .revision = rows.revision()};
    std::string& hash = header.at.hash;  // of a history of its own
    for (size_t i = 0; i < hash.size(); i += 8) base::store_le64(&hash[i], parts_.random.next());
    rows.rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
      if (key == "finishedCompactRev") header.finished_compact = sql::revision_of(value).main;
      return true;
    });
    KEELSON_RETURN_IF_ERROR(at_.session->execute(
        "UPDATE {s}log_head SET seq = 1, next_index = $1, hash = $2 WHERE seq = 0",
        {static_cast<int64_t>(header.at.next_index), sql::Bytes{hash}}));
    return sql::write_header(*at_.session, old_seq, header);
  }

  const Endpoint to_;
  const Parts parts_;
  SqlClaim claim_;
  const SqlPlace& at_ = claim_.place();
  sql::CopySource source_;
};

}  // namespace

std::unique_ptr<Destination> make_sql_destination(const Endpoint& to, const std::string& schema,
                                                  const Parts& parts) {
  return std::make_unique<SqlDestination>(to, schema, parts);
}

}  // namespace keelson::migrate
