#include "backends/sql/tables/server_record.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/contract/revision_bump.h"
#include "backends/sql/tables/batch.h"
#include "backends/sql/tables/bucket_rows.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/log_check.h"
#include "backends/sql/tables/log_table.h"
#include "backends/state/engine/command_codec.h"

namespace keelson::sql {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ServerRecord, server, data_directory, epoch,
                                                created_at, changed_at, bumped, bumped_at, due_bump,
                                                witnesses)

namespace {

constexpr std::string_view kRecordBucket = "server", kRecordKey = "record";

std::string without_creation_time(std::string id) {
  constexpr std::string_view kWord = " created ";
  const size_t start = id.rfind(kWord);
  if (start != std::string::npos) id.erase(start, id.find(' ', start + kWord.size()) - start);
  return id;
}

std::string_view without_timeline(std::string_view id) {
  return id.substr(0, id.find(", timeline "));
}

absl::StatusOr<ServerRecord> parse_server_record(const std::optional<std::string>& text) {
  if (!text) return ServerRecord();
  try {
    return nlohmann::json::parse(*text).get<ServerRecord>();
  } catch (const nlohmann::json::exception&) {
    return absl::DataLossError("the row of bucket `server` in table etcd_rows is malformed");
  }
}

}  // namespace

void ServerRecord::take_over(const ServerIdentity& identity, const Takeover& takeover) {
  server = identity.id;
  data_directory = identity.data_directory;
  epoch = takeover.epoch;
  changed_at = takeover.time;
  if (created_at == 0) created_at = takeover.time;
}

bool ServerRecord::names(const ServerIdentity& identity) const {
  return without_creation_time(server) == without_creation_time(identity.id);
}

// A standby that was copied from the stopped server has its mark too, but has replayed its WAL.
bool ServerRecord::is_restarted(const ServerIdentity& identity) const {
  const bool same_files = !data_directory.empty() && data_directory == identity.data_directory;
  const bool only_timeline_differs =
      server != identity.id && without_timeline(server) == without_timeline(identity.id);
  return same_files && !identity.replayed && only_timeline_differs;
}

absl::StatusOr<ServerRecord> read_server_record(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<std::string> text,
                           read_row(session, kRecordBucket, kRecordKey));
  return parse_server_record(text);
}

absl::StatusOr<StoreLabel> read_store_label(Session& session) {
  // While a dump is being restored, the tables may be empty and have no keys.
  constexpr std::string_view kLabel =
      "SELECT {process}, coalesce((SELECT cluster_id FROM {s}identity LIMIT 1), 0), "
      "(SELECT value FROM {s}etcd_rows WHERE bucket = $1 AND {key} = $2 LIMIT 1)";
  StoreLabel label;
  std::optional<std::string> text;
  KEELSON_RETURN_IF_ERROR(
      session.execute(kLabel, {Text{kRecordBucket}, Bytes{kRecordKey}}, [&](const Row& row) {
        label.process = row.integer(0);
        label.cluster = ClusterId(static_cast<uint64_t>(row.integer(1)));
        if (!row.null(2)) text = row.bytes(2);
      }));
  KEELSON_ASSIGN_OR_RETURN(label.record, parse_server_record(text));
  return label;
}

absl::Status write_server_record(Session& session, const ServerRecord& record) {
  KEELSON_CHECK(session.in_transaction(), "the head of the log is locked");
  const nlohmann::json json = record;
  return put_row(session, kRecordBucket, kRecordKey, json.dump(-1, ' ', true));
}

absl::Status update_recorded_identity(Session& session, const ServerIdentity& identity) {
  return session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(lock_head(session));
    KEELSON_ASSIGN_OR_RETURN(ServerRecord record, read_server_record(session));
    if (record.server != identity.id && !record.is_restarted(identity)) return absl::OkStatus();
    record.server = identity.id;
    record.data_directory = identity.data_directory;
    return write_server_record(session, record);
  });
}

// The bumps add up to the store's age, times more than any rate of writes. So a later restore leads
// to higher revisions than an earlier one, whichever dumps they load.
int64_t bump_amount(const ServerRecord& record, int64_t now) {
  constexpr int64_t kRevisionsPerMillisecond = 1000;
  constexpr int64_t kMaxAge = int64_t{100} * 365 * 86'400'000;
  const int64_t since = std::max(record.created_at, record.bumped_at);
  const int64_t age = since == 0 ? 0 : std::clamp<int64_t>(now - since, 0, kMaxAge);
  return backends::kDefaultBump + kRevisionsPerMillisecond * age;
}

absl::Status append_bump(Session& session, int64_t amount, ServerRecord record) {
  KEELSON_CHECK(session.in_transaction(), "the bump and its record are atomic");
  KEELSON_CHECK(amount > 0, "a bump raises the revision");
  model::Command command;
  command.body = model::RevisionBumpRequest{amount};
  std::string entry, commands;
  engine::encode_command(command, /*request_id=*/0, entry);
  append_command(entry, commands);
  record.bumped += amount;
  record.due_bump = 0;
  record.witnesses.clear();
  KEELSON_ASSIGN_OR_RETURN(record.bumped_at, session.query_integer("SELECT {now}"));
  const Append batch{
      .id = {kBumpInstance, record.bumped}, .entries = 1, .commands = commands, .notify = true};
  KEELSON_RETURN_IF_ERROR(session.append(batch).status());
  return write_server_record(session, record);
}

absl::StatusOr<int64_t> bump_revision(Session& session, int64_t amount) {
  KEELSON_ASSIGN_OR_RETURN(const ServerIdentity identity, session.identify());
  const absl::Status status = session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(session.lock(true).status());
    KEELSON_RETURN_IF_ERROR(lock_head(session));
    KEELSON_RETURN_IF_ERROR(Loader::open(session).status());
    KEELSON_RETURN_IF_ERROR(check_head(session));
    KEELSON_ASSIGN_OR_RETURN(ServerRecord record, read_server_record(session));
    KEELSON_ASSIGN_OR_RETURN(const int64_t now, session.query_integer("SELECT {now}"));
    amount = std::max(amount == 0 ? bump_amount(record, now) : amount, record.due_bump);
    record.take_over(identity, {std::max(record.epoch + 1, now), now});
    return append_bump(session, amount, std::move(record));
  });
  if (!status.ok()) return status;
  return amount;
}

}  // namespace keelson::sql
