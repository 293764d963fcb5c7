// Keelson's tables in SQLite or PostgreSQL, filled in one transaction.
#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/sql/key_row.h"
#include "backends/sql/keyring_fence.h"
#include "backends/sql/keyring_table.h"
#include "backends/sql/loader.h"
#include "backends/sql/schema.h"
#include "backends/sql/statements.h"
#include "backends/transfer/migrate/destination.h"
#include "backends/transfer/migrate/outgoing.h"
#include "backends/transfer/migrate/sql_claim.h"

namespace keelson::migrate {

using backends::Bucket;
using sql::Bytes;
using sql::Param;
using sql::Row;
using sql::SqlError;
using sql::Text;
namespace statements = sql::statements;

namespace {

constexpr size_t kHeldBytes = size_t{1} << 20;
constexpr std::array<std::string_view, 3> kRowColumns = {"bucket", "key", "value"};
constexpr std::string_view kSetHead =
    "UPDATE {s}log_head SET seq = $1, next_index = $2, hash = $3 WHERE seq = 0";

class SqlDestination final : public Destination {
 public:
  SqlDestination(Endpoint to, std::string schema, const Parts& parts)
      : to_(std::move(to)), parts_(parts), claim_(to_, std::move(schema), parts) {}

  bool leaderless() const override { return true; }

  absl::Status prepare() override { return claim_.acquire(); }

  absl::Status write(const State& state, const ProgressFn& progress) override {
    const std::unique_ptr<backends::CheckpointSource> rows = state.rows();
    Outgoing::Own own;
    own.index = std::max(own.index, rows->index());
    own.extensions = true;
    Outgoing outgoing(*rows, std::move(own));
    outgoing.tell(progress, static_cast<uint64_t>(state.engine().live_row_bytes()));
    KEELSON_RETURN_IF_ERROR(claim_.begin_write());
    SqlError error;
    if (state.keys()->encrypts()) error = write_keyring(state.keys()->portable_keyring());
    if (error.ok()) error = write_keys(outgoing, *state.keys());
    if (error.ok()) error = write_buckets(outgoing);
    if (error.ok()) error = move_head(outgoing);
    // A server with keys that was stopped before its first entry leaves seeds.
    bool seeds = false;
    if (error.ok()) error = at_.session->has_table("seeds", seeds);
    if (error.ok())
      error = claim_.set_version(seeds ? sql::kEncryptedVersion : sql::kSchemaVersion);
    return with_endpoint(error.status());
  }

  absl::Status read_back(State& state) override {
    sql::CheckpointHeader header;
    SqlError error = sql::read_header(*at_.database, *at_.session, header);
    if (!error.ok()) return with_endpoint(error.status());
    sql::Loader rows(*at_.database, *at_.session, header, state.keys());
    return with_endpoint(state.install(rows));
  }

  absl::Status finish() override {
    KEELSON_RETURN_IF_ERROR(claim_.before_commit());
    SqlError error = at_.session->commit();
    if (error.failure == sql::Failure::kLost) {
      error.text +=
          " (the commit may have succeeded: the destination is either empty or complete; run this "
          "command again to find out)";
    }
    return with_endpoint(error.status());
  }

 private:
  absl::Status with_endpoint(const absl::Status& status) const {
    return base::with_context(shown(to_), status);
  }

  SqlError write_keyring(const crypt::Keyring& keyring) {
    bool exists = false;
    SqlError error = at_.session->has_table("seeds", exists);
    if (error.ok()) error = sql::put_keyring(*at_.database, *at_.session, keyring, exists);
    return error.ok() ? sql::update_fence(*at_.database, *at_.session, keyring) : error;
  }

  SqlError write_keys(const Outgoing& rows, const crypt::Keys& keys) {
    std::span<const std::string_view> names = sql::kKeyColumns;
    if (keys.encrypts()) names = sql::kEncryptedKeyColumns;
    std::string encrypted;
    std::vector<std::pair<std::string, std::string>> portion;
    size_t held = 0;
    SqlError error;
    auto flush = [&] {
      size_t at = 0;
      error = at_.session->insert_rows("kv", names, [&](std::span<Param> columns) {
        if (at == portion.size()) return false;
        sql::to_columns(portion[at].first, portion[at].second, columns);
        if (keys.encrypts()) sql::encrypt_columns(keys, columns, encrypted);
        ++at;
        return true;
      });
      portion.clear();
      held = 0;
      return error.ok();
    };
    rows.rows(Bucket::kKey, [&](std::string_view key, std::string_view value) {
      portion.emplace_back(key, value);
      held += key.size() + value.size();
      return held < kHeldBytes || flush();
    });
    if (error.ok() && !portion.empty()) flush();
    return error;
  }

  SqlError write_buckets(const Outgoing& rows) {
    SqlError error;
    for (int i = 0; error.ok() && i < backends::kBucketCount; ++i) {
      const auto bucket = static_cast<Bucket>(i);
      if (bucket == Bucket::kKey) continue;
      std::vector<std::pair<std::string, std::string>> all;
      rows.rows(bucket, [&](std::string_view key, std::string_view value) {
        all.emplace_back(key, value);
        return true;
      });
      if (all.empty()) continue;
      size_t at = 0;
      error = at_.session->insert_rows("etcd_rows", kRowColumns, [&](std::span<Param> columns) {
        if (at == all.size()) return false;
        columns[0] = Text{backends::bucket_name(bucket)};
        columns[1] = Bytes{all[at].first};
        columns[2] = Bytes{all[at].second};
        ++at;
        return true;
      });
    }
    return error;
  }

  // The log begins behind a batch 1 that nobody needs: all of it is in the tables.
  SqlError move_head(const Outgoing& rows) {
    std::string hash(32, '\0');  // of a history of its own
    for (size_t i = 0; i < hash.size(); i += 8) base::store_le64(&hash[i], parts_.random.next());
    Revision finished = -1;
    rows.rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
      if (key == "finishedCompactRev") finished = sql::revision_of(value).main;
      return true;
    });
    const auto index = static_cast<int64_t>(rows.index().value());
    const std::array<Param, 3> head = {int64_t{1}, index + 1, Bytes{hash}};
    SqlError error = at_.session->execute(at_.sql(kSetHead), head);
    if (!error.ok()) return error;
    const std::array<Param, 7> to = {int64_t{0},  int64_t{1},      index,   index + 1,
                                     Bytes{hash}, rows.revision(), finished};
    return at_.session->execute(at_.sql(statements::kMoveCheckpoint), to, [](const Row&) {});
  }

  const Endpoint to_;
  const Parts parts_;
  SqlClaim claim_;
  const SqlPlace& at_ = claim_.place();
};

}  // namespace

std::unique_ptr<Destination> make_sql_destination(const Endpoint& to, const std::string& schema,
                                                  const Parts& parts) {
  return std::make_unique<SqlDestination>(to, schema, parts);
}

}  // namespace keelson::migrate
