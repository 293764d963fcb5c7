#include "cli/migrate/kine/kine_table.h"

#include <algorithm>
#include <array>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::migrate {
namespace {

// libpq holds a whole result in memory, with values as hex at twice their size.
constexpr int64_t kReadBatchRows = 500, kReadBatchBytes = int64_t{4} << 20;

}  // namespace

std::array<sql::Param, kKineColumns.size()> columns_of(const KineRow& row) {
  return {row.id,
          sql::Text{row.name},
          int64_t{row.created},
          int64_t{row.deleted},
          row.create_revision,
          row.prev_revision,
          row.lease,
          sql::Bytes{row.value}};
}

absl::Status insert_kine_rows(sql::Session& session, std::span<const KineRow> rows) {
  auto row = rows.begin();
  return session.insert_rows("kine", kKineColumns, [&](std::span<sql::Param> columns) {
    if (row == rows.end()) return false;
    std::ranges::copy(columns_of(*row++), columns.begin());
    return true;
  });
}

absl::StatusOr<std::unique_ptr<KineTable>> open_kine(const Endpoint& endpoint, KineUse use,
                                                     const Parts& parts) {
  if (endpoint.kind == Kind::kKineSqlite) return open_kine_sqlite(endpoint.place, use, parts);
  KEELSON_CHECK(is_kine(endpoint.kind), "the endpoint is a kine database");
  auto table = endpoint.kind == Kind::kKineMysql ? open_kine_mysql(endpoint.mysql, use)
                                                 : open_kine_postgres(endpoint.place);
  if (!table.ok())
    return base::with_context("cannot connect to " + shown(endpoint), table.status());
  return table;
}

absl::Status KineTable::execute(const std::string& statement) {
  return query(statement, {}, [](const sql::Row&) {});
}

absl::StatusOr<int64_t> KineTable::query_integer(const std::string& statement) {
  int64_t value = 0;
  KEELSON_RETURN_IF_ERROR(
      query(statement, {}, [&](const sql::Row& row) { value = row.integer(0); }));
  return value;
}

absl::Status KineTable::fill_old_values() {
  return execute(
      "UPDATE kine SET old_value = (SELECT p.value FROM kine p WHERE p.id = kine.prev_revision) "
      "WHERE prev_revision <> 0 AND name <> 'compact_rev_key'");
}

absl::Status KineTable::mark_unfinished() {
  KEELSON_RETURN_IF_ERROR(begin_write());
  KEELSON_RETURN_IF_ERROR(check_empty());
  KEELSON_RETURN_IF_ERROR(set_unfinished(true));
  return commit_transaction();
}

absl::Status KineTable::abandon(bool drop_table) {
  KEELSON_RETURN_IF_ERROR(begin_write());
  KEELSON_RETURN_IF_ERROR(check_empty());
  KEELSON_RETURN_IF_ERROR(drop_table ? execute("DROP TABLE kine") : set_unfinished(false));
  return commit_transaction();
}

absl::Status KineTable::check_empty() {
  KEELSON_ASSIGN_OR_RETURN(const int64_t rows,
                           query_integer("SELECT count(*) FROM (SELECT 1 FROM kine LIMIT 1) one"));
  if (rows == 0) return absl::OkStatus();
  return absl::AlreadyExistsError(
      "table kine already contains data; the destination must be empty");
}

absl::StatusOr<int64_t> KineTable::last_id() {
  return query_integer("SELECT coalesce(max(id), 0) FROM kine");
}

absl::StatusOr<int64_t> KineTable::compact_revision() {
  return query_integer(
      "SELECT coalesce(max(prev_revision), 0) FROM kine WHERE name = 'compact_rev_key'");
}

absl::Status KineTable::read_batch(int64_t after, bool values, const KineVisitor& visit) {
  const std::string range = " FROM kine WHERE id > $1 ORDER BY id LIMIT $2";
  std::array<int64_t, 2> params = {after, kReadBatchRows};
  if (values) {
    int64_t rows = 0, bytes = 0;
    const auto measure = [&](const sql::Row& row) {
      bytes += row.integer(0);
      if (rows == 0 || bytes <= kReadBatchBytes) ++rows;
    };
    KEELSON_RETURN_IF_ERROR(query("SELECT coalesce(length(value), 0)" + range, params, measure));
    if (rows == 0) return absl::OkStatus();
    params[1] = rows;
  }
  const std::string select =
      "SELECT id, name, coalesce(created, 0), coalesce(deleted, 0), coalesce(create_revision, 0), "
      "coalesce(prev_revision, 0), coalesce(lease, 0), ";
  return query(select + (values ? "value" : "NULL") + range, params, [&](const sql::Row& row) {
    KineRow out;
    out.id = row.integer(0);
    out.name = row.text(1);
    out.created = row.integer(2) != 0;
    out.deleted = row.integer(3) != 0;
    out.create_revision = row.integer(4);
    out.prev_revision = row.integer(5);
    out.lease = row.integer(6);
    if (!row.null(7)) out.value = row.bytes(7);
    visit(out);
  });
}

absl::Status KineTable::walk(bool values, const KineVisitor& visit) {
  int64_t last = -1;
  const KineVisitor advance = [&](const KineRow& row) {
    last = row.id;
    visit(row);
  };
  while (true) {
    const int64_t before = last;
    KEELSON_RETURN_IF_ERROR(read_batch(before, values, advance));
    if (last == before) return absl::OkStatus();
  }
}

absl::Status KineTable::walk_contiguous(bool values, const KineVisitor& visit) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t compacted, compact_revision());
  int64_t last = 0;
  bool contiguous = true;
  return walk(values, [&](const KineRow& row) {
    contiguous = contiguous && (row.id == last + 1 || row.id - 1 <= compacted);
    last = row.id;
    if (contiguous) visit(row);
  });
}

}  // namespace keelson::migrate
