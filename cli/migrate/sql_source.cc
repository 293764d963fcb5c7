// Keelson's tables in an SQL database: the checkpoint and the log behind it, in one snapshot.
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/sql/crypt/encryption.h"
#include "backends/sql/tables/batch.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/log_table.h"
#include "backends/sql/tables/schema.h"
#include "cli/migrate/source.h"
#include "cli/migrate/sql_place.h"

namespace keelson::migrate {

namespace {

class SqlSource final : public Source {
 public:
  SqlSource(Endpoint from, std::string schema, const crypt::KeyManagerOptions& encryption,
            const Parts& parts)
      : from_(std::move(from)),
        schema_(std::move(schema)),
        parts_(parts),
        key_manager_(encryption, key_manager_deps(parts)) {}

  bool leaderless() const override { return true; }
  sql::CopySource describe() const override { return {.log = end_}; }

  absl::Status open() override {
    KEELSON_ASSIGN_OR_RETURN(at_, open_sql(from_, schema_, parts_));
    const absl::StatusOr<int64_t> found = sql::read_schema_version(*at_.session);
    KEELSON_RETURN_IF_ERROR(with_endpoint(found.status()));
    const int64_t version = *found;
    if (version == 0) return absl::NotFoundError(shown(from_) + " has no Keelson tables");
    if (version == sql::kBeingFilled) {
      return absl::FailedPreconditionError("a migration into " + shown(from_) +
                                           " was not finished: it contains no data");
    }
    if (version != sql::kSchemaVersion && version != sql::kEncryptedVersion) {
      return absl::FailedPreconditionError(
          shown(from_) + " has schema version " + std::to_string(version) +
          ", but this release migrates only versions " + std::to_string(sql::kSchemaVersion) +
          " and " + std::to_string(sql::kEncryptedVersion) +
          "; to upgrade an older schema, start a server on it");
    }
    if (version == sql::kEncryptedVersion) KEELSON_RETURN_IF_ERROR(load_keyring());
    return check_unused();
  }

  absl::Status load(State& state) override {
    KEELSON_RETURN_IF_ERROR(with_endpoint(at_.session->begin(sql::Isolation::kSnapshot)));
    const auto rows = sql::Loader::open(*at_.session, key_manager_.keys());
    KEELSON_RETURN_IF_ERROR(with_endpoint(rows.status()));
    const sql::CheckpointHeader& header = (*rows)->header();
    if (header.applied_index != 0) KEELSON_RETURN_IF_ERROR(with_endpoint(state.install(**rows)));
    KEELSON_RETURN_IF_ERROR(replay(header.at, state));
    const absl::StatusOr<ClusterId> cluster = sql::read_cluster_id(*at_.session);
    KEELSON_RETURN_IF_ERROR(with_endpoint(cluster.status()));
    end_.cluster = *cluster;
    state.encrypt_with(key_manager_.keys());
    at_.session->rollback();
    // A supervisor may have restarted a server in the meantime.
    return check_unused();
  }

 private:
  absl::Status with_endpoint(const absl::Status& status) const {
    return base::with_context(shown(from_), status);
  }
  absl::Status corrupt(const std::string& detail) const {
    return absl::DataLossError(shown(from_) + " is corrupt: " + detail);
  }

  // Works on a copy, because the source must not be modified.
  absl::Status load_keyring() {
    absl::StatusOr<crypt::Keyring> keyring = sql::read_keyring(*at_.session);
    KEELSON_RETURN_IF_ERROR(with_endpoint(keyring.status()));
    crypt::MemoryKeyringStore seeds(*std::move(keyring));
    return with_endpoint(key_manager_.open_read_only(seeds));
  }

  // What other processes append from now on would be lost.
  absl::Status check_unused() {
    std::string names;
    const auto live = sql::read_instances(*at_.session, sql::kLiveMilliseconds);
    KEELSON_RETURN_IF_ERROR(with_endpoint(live.status()));
    for (const sql::InstanceRow& each : *live)
      names.append(names.empty() ? "" : ", ").append(each.name);
    if (names.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "stop the servers on " + shown(from_) + " first: " + names +
        "; if they were killed, or this is a copy of their database, wait " +
        std::to_string(sql::kLiveMilliseconds / 1000) + " s and retry");
  }

  absl::Status replay(sql::Position at, State& state) {
    sql::Encryption encryption(&key_manager_, *at_.database, 0);
    for (bool more = true; more;) {
      const auto rows = sql::read_batches(*at_.session, at.seq);
      KEELSON_RETURN_IF_ERROR(with_endpoint(rows.status()));
      for (const sql::LogRow& row : *rows)
        KEELSON_RETURN_IF_ERROR(follow(row, encryption, at, state));
      more = !rows->empty();
    }
    end_.last = Index(at.next_index - 1);
    return check_head(at);
  }

  absl::Status follow(const sql::LogRow& row, sql::Encryption& encryption, sql::Position& at,
                      State& state) {
    std::string_view plain;
    std::vector<std::string_view> commands;
    const std::string hash =
        sql::chain_hash(parts_.digests, at.hash, row.id, row.first_index, row.commands);
    const bool next =
        row.after.seq == at.seq + 1 && row.first_index == at.next_index && hash == row.after.hash;
    if (next) KEELSON_RETURN_IF_ERROR(with_endpoint(encryption.open(row, plain)));
    if (!next || !sql::split_commands(plain, row.entries, commands)) {
      return corrupt("log batch " + std::to_string(row.after.seq) +
                     " does not follow the previous batch");
    }
    for (std::string_view command : commands) {
      backends::LogEntry entry;
      entry.index = Index(at.next_index++);
      entry.term = Term(1);
      entry.data = command;
      KEELSON_RETURN_IF_ERROR(with_endpoint(state.apply(entry)));
    }
    at.seq = row.after.seq;
    at.hash = row.after.hash;
    return absl::OkStatus();
  }

  absl::Status check_head(const sql::Position& at) {
    const absl::StatusOr<sql::Head> head = sql::read_head(*at_.session, at);
    if (!head.ok() || head->at == at) return with_endpoint(head.status());
    return corrupt("the log ends at batch " + std::to_string(at.seq) + ", but log_head is at " +
                   std::to_string(head->at.seq));
  }

  const Endpoint from_;
  const std::string schema_;
  const Parts parts_;
  SqlPlace at_;
  crypt::KeyManager key_manager_;
  backends::LogEnd end_;
};

}  // namespace

std::unique_ptr<Source> make_sql_source(const Endpoint& from, const std::string& schema,
                                        const crypt::KeyManagerOptions& encryption,
                                        const Parts& parts) {
  return std::make_unique<SqlSource>(from, schema, encryption, parts);
}

}  // namespace keelson::migrate
