#include "backends/sql/tables/instance_table.h"

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/base/status.h"

namespace keelson::sql {

namespace {

std::vector<std::string> split_lines(std::string_view text) {
  return absl::StrSplit(std::string(text), '\n', absl::SkipEmpty());
}

absl::StatusOr<bool> update_registration(Session& session, const InstanceRow& instance) {
  KEELSON_ASSIGN_OR_RETURN(
      const int64_t rows,
      session.update("UPDATE {s}instances SET heartbeat = {now}, member = $2, key_ids = $3, "
                     "seq = coalesce((SELECT applied_seq FROM {s}checkpoint), 0) WHERE id = $1",
                     {instance.id, instance.member, Text{instance.key_status}}));
  return rows != 0;
}

}  // namespace

absl::StatusOr<std::vector<InstanceRow>> read_instances(Session& session, int64_t max_age) {
  constexpr std::string_view kStatement =
      "SELECT coalesce(member, id), id, name, peer_urls, client_urls, level, key_ids, seq, "
      "{now} - heartbeat, {now}, heartbeat FROM {s}instances WHERE {now} - heartbeat < $1 "
      "ORDER BY 1";
  std::vector<InstanceRow> instances;
  KEELSON_RETURN_IF_ERROR(session.execute(kStatement, {max_age}, [&](const Row& row) {
    instances.push_back({.id = row.integer(1),
                         .member = row.integer(0),
                         .name = std::string(row.text(2)),
                         .peer_urls = split_lines(row.text(3)),
                         .client_urls = split_lines(row.text(4)),
                         .level = row.integer(5),
                         .key_status = std::string(row.null(6) ? "" : row.text(6)),
                         .seq = row.integer(7),
                         .heartbeat = row.integer(10),
                         .heartbeat_age = row.integer(8),
                         .read_at = row.integer(9)});
  }));
  return instances;
}

absl::Status register_instance(Session& session, const InstanceRow& instance) {
  KEELSON_ASSIGN_OR_RETURN(bool updated, update_registration(session, instance));
  if (updated) return absl::OkStatus();
  const std::string peer_urls = absl::StrJoin(instance.peer_urls, "\n");
  const std::string client_urls = absl::StrJoin(instance.client_urls, "\n");
  const absl::Status inserted = session.execute(
      "INSERT INTO {s}instances (id, member, name, peer_urls, client_urls, level, key_ids, seq, "
      "heartbeat) VALUES ($1, $2, $3, $4, $5, $6, $7, "
      "coalesce((SELECT applied_seq FROM {s}checkpoint), 0), {now})",
      {instance.id, instance.member, Text{instance.name}, Text{peer_urls}, Text{client_urls},
       instance.level, Text{instance.key_status}});
  if (inserted.code() != kConflict) return inserted;
  // Another thread of this instance may have inserted the row.
  KEELSON_ASSIGN_OR_RETURN(updated, update_registration(session, instance));
  return updated ? absl::OkStatus() : inserted;
}

absl::Status free_member_id(Session& session, const InstanceRow& instance, int64_t min_age) {
  return session.execute(
      "UPDATE {s}instances SET member = id WHERE member = $1 AND id <> $2 AND "
      "{now} - heartbeat >= $3",
      {instance.member, instance.id, min_age});
}

absl::StatusOr<bool> write_heartbeat(Session& session, int64_t id, int64_t seq, int64_t process) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t rows,
                           session.update("UPDATE {s}instances SET seq = $2, heartbeat = {now} "
                                          "WHERE id = $1 AND {process} = $3",
                                          {id, seq, process}));
  return rows != 0;
}

absl::Status write_key_status(Session& session, int64_t id, const std::string& key_status) {
  return session.execute("UPDATE {s}instances SET key_ids = $2 WHERE id = $1",
                         {id, Text{key_status}});
}

absl::Status remove_instance(Session& session, int64_t id) {
  return session.execute("DELETE FROM {s}instances WHERE id = $1", {id});
}

absl::Status remove_dead_instances(Session& session) {
  constexpr int64_t kDayMilliseconds = 86'400'000;
  return session.execute("DELETE FROM {s}instances WHERE {now} - heartbeat >= $1",
                         {kDayMilliseconds});
}

}  // namespace keelson::sql
