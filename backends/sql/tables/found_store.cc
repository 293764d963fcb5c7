#include "backends/sql/tables/found_store.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "absl/strings/str_replace.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/tables/bucket_rows.h"
#include "backends/sql/tables/log_table.h"
#include "backends/sql/tables/schema.h"

namespace keelson::sql {

namespace {

constexpr std::string_view kCopyBucket = "server", kCopyKey = "copy";

struct CopyRecord {
  int64_t copied_at = 0;
  uint64_t source_cluster = 0;
  uint64_t source_member = 0;
  uint64_t source_index = 0;
  std::string kine_table;  // as Session::readable_tables() names it; "": none
  int64_t kine_id = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(CopyRecord, copied_at, source_cluster,
                                                source_member, source_index, kine_table, kine_id)

absl::StatusOr<CopyRecord> read_copy_record(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<std::string> text,
                           read_row(session, kCopyBucket, kCopyKey));
  if (!text) return CopyRecord();
  try {
    return nlohmann::json::parse(*text).get<CopyRecord>();
  } catch (const nlohmann::json::exception&) {
    return absl::DataLossError("the row `copy` of bucket `server` in table etcd_rows is malformed");
  }
}

absl::Status write_copy_record(Session& session, const CopyRecord& record) {
  const nlohmann::json json = record;
  return put_row(session, kCopyBucket, kCopyKey, json.dump(-1, ' ', true));
}

// 0 if the table is empty, or is not one of kine after all.
absl::StatusOr<int64_t> last_kine_id(Session& session, const std::string& table) {
  absl::StatusOr<int64_t> id = session.query_integer("SELECT coalesce(max(id), 0) FROM " + table);
  if (id.status().code() == kRejected) return int64_t{0};
  return id;
}

absl::StatusOr<FoundStore> describe_empty_database(Session& session) {
  KEELSON_RETURN_IF_ERROR(refuse_partial_dump(session));
  FoundStore found;
  KEELSON_ASSIGN_OR_RETURN(found.has_kine_table, session.has_foreign_table("kine"));
  // Advice to import that table would lead to this refusal.
  if (found.has_kine_table) KEELSON_RETURN_IF_ERROR(session.check_engine());
  return found;
}

}  // namespace

absl::StatusOr<FoundStore> find_store(Session& session) {
  const absl::StatusOr<int64_t> version = read_schema_version(session);
  KEELSON_RETURN_IF_ERROR(
      base::with_context("cannot read the database's schema version", version.status()));
  if (*version == 0) return describe_empty_database(session);
  KEELSON_RETURN_IF_ERROR(check_schema_version(*version));

  FoundStore found;
  KEELSON_ASSIGN_OR_RETURN(found.cluster, read_cluster_id(session));
  found.unserved = is_unserved_copy(session, session.dialect().prefix);
  KEELSON_ASSIGN_OR_RETURN(const CopyRecord copy, read_copy_record(session));
  found.copied_at = copy.copied_at;
  found.copied_from = {ClusterId(copy.source_cluster), MemberId(copy.source_member),
                       Index(copy.source_index)};
  if (copy.kine_table.empty()) return found;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> tables, session.readable_tables("kine"));
  if (std::ranges::count(tables, copy.kine_table) == 0) return found;
  found.has_kine_table = true;
  found.kine_id_at_copy = copy.kine_id;
  KEELSON_ASSIGN_OR_RETURN(found.kine_id_now, last_kine_id(session, copy.kine_table));
  return found;
}

bool is_unserved_copy(Session& session, const std::string& prefix) {
  const Param unfinished = kBeingFilled;
  bool unserved = false;
  (void)session.run(
      absl::StrReplaceAll("SELECT 1 FROM {s}log_head, {s}schema_version WHERE version = $1 OR "
                          "(seq = 1 AND NOT EXISTS (SELECT 1 FROM {s}log))",
                          {{"{s}", prefix}}),
      {&unfinished, 1}, [&](const Row&) { unserved = true; });
  return unserved;
}

absl::Status record_copy(Session& session, const CopySource& source) {
  KEELSON_CHECK(session.in_transaction(), "the record becomes visible with the store");
  CopyRecord record;
  record.source_cluster = source.log.cluster.value();
  record.source_member = source.log.member.value();
  record.source_index = source.log.last.value();
  KEELSON_ASSIGN_OR_RETURN(record.copied_at, session.query_integer("SELECT {now}"));
  if (source.kine_id == 0) return write_copy_record(session, record);
  // A table that ends elsewhere is not the source, but that of another cluster.
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> tables, session.readable_tables("kine"));
  for (const std::string& table : tables) {
    KEELSON_ASSIGN_OR_RETURN(const int64_t last_id, last_kine_id(session, table));
    if (last_id != source.kine_id) continue;
    record.kine_table = table;
    record.kine_id = last_id;
  }
  return write_copy_record(session, record);
}

absl::Status disown_kine_table(Session& session) {
  return session.transaction([&]() -> absl::Status {
    KEELSON_RETURN_IF_ERROR(lock_head(session));
    KEELSON_ASSIGN_OR_RETURN(CopyRecord record, read_copy_record(session));
    record.kine_table = "";
    record.kine_id = 0;
    return write_copy_record(session, record);
  });
}

}  // namespace keelson::sql
