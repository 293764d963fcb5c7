#include "backends/sql/tables/kv_table.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"

namespace keelson::sql {

namespace {

constexpr int64_t kPortionBytes = int64_t{1} << 20;
constexpr size_t kRowsPerStatement = 1000;
constexpr int64_t kLastSub = std::numeric_limits<int64_t>::max();

using Portion = std::vector<std::pair<std::string, std::string>>;

absl::Status insert_portion(Session& session, const crypt::Keys& keys, const Portion& portion) {
  std::span<const std::string_view> names = kKeyColumns;
  if (keys.encrypts()) names = kEncryptedKeyColumns;
  auto row = portion.begin();
  std::string encrypted;
  return session.insert_rows("kv", names, [&](std::span<Param> columns) {
    if (row == portion.end()) return false;
    to_columns(row->first, row->second, columns);
    if (keys.encrypts()) encrypt_columns(keys, columns, encrypted);
    ++row;
    return true;
  });
}

// Runs `statement`, which ends with WHERE, on `rows`. Without the condition on `main` alone,
// SQLite scans the table for several rows, and MariaDB does so to delete a single one.
absl::Status run_on_rows(Session& session, const char* statement, std::span<const RowRevision> rows,
                         RowFn result) {
  while (!rows.empty()) {
    const size_t count = std::min(rows.size(), kRowsPerStatement);
    std::string mains, pairs;
    for (const RowRevision& row : rows.first(count)) {
      const char* comma = mains.empty() ? "" : ",";
      absl::StrAppend(&mains, comma, row.main);
      absl::StrAppend(&pairs, comma, "(", row.main, ",", row.sub, ")");
    }
    KEELSON_RETURN_IF_ERROR(session.execute(
        absl::StrCat(statement, " main IN (", mains, ") AND (main, sub) IN ({values}", pairs, ")"),
        {}, result));
    rows = rows.subspan(count);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> statement_for_listing(Session& session) {
  int64_t indexed = 0;
  if (const std::string& find = session.dialect().find_revision_index; !find.empty()) {
    KEELSON_ASSIGN_OR_RETURN(indexed, session.query_integer(find));
  }
  return absl::StrCat("SELECT main, sub FROM {s}kv ",
                      indexed != 0 ? "FORCE INDEX (revisions) " : "",
                      "WHERE {after} AND main <= $3 ORDER BY main, sub LIMIT 20000");
}

}  // namespace

absl::Status insert_key_rows(Session& session, TransactionChain& chain, const crypt::Keys& keys,
                             absl::FunctionRef<void(const backends::RowVisitor&)> walk) {
  Portion portion;
  int64_t bytes = 0;
  absl::Status status;
  const auto flush = [&] {
    status = chain.reserve(std::exchange(bytes, 0));
    if (status.ok()) status = insert_portion(session, keys, portion);
    portion.clear();
    return status.ok();
  };
  walk([&](std::string_view key, std::string_view value) {
    portion.emplace_back(key, value);
    bytes += kRowOverhead + static_cast<int64_t>(value.size());
    if (bytes < kPortionBytes && chain.fits(bytes)) return true;
    // A full transaction ends now: SQLite's appends would wait while the next rows are read.
    return flush() && (status = chain.reserve(0)).ok();
  });
  if (status.ok() && !portion.empty()) flush();
  return status;
}

absl::Status scan_key_rows(
    Session& session, Revision after, Revision last,
    absl::FunctionRef<bool(const RowRevision& row)> select,
    absl::FunctionRef<absl::Status(const RowRevision& row, int64_t bytes)> visit) {
  constexpr char kSizes[] =
      "SELECT main, sub, length(value) + coalesce(length({key}), 0) FROM {s}kv WHERE";
  KEELSON_ASSIGN_OR_RETURN(const std::string list, statement_for_listing(session));
  for (RowRevision from{after, kLastSub};;) {
    const RowRevision start = from;
    std::vector<RowRevision> selected;
    KEELSON_RETURN_IF_ERROR(
        session.execute(list, {start.main, start.sub, last}, [&](const Row& row) {
          from = {row.integer(0), row.integer(1)};
          if (select(from)) selected.push_back(from);
        }));
    if (from == start) return absl::OkStatus();
    std::vector<std::pair<RowRevision, int64_t>> sizes;
    KEELSON_RETURN_IF_ERROR(run_on_rows(session, kSizes, selected, [&](const Row& row) {
      sizes.emplace_back(RowRevision{row.integer(0), row.integer(1)}, row.integer(2));
    }));
    std::ranges::sort(sizes);
    for (const auto& [row, bytes] : sizes)
      KEELSON_RETURN_IF_ERROR(visit(row, kRowOverhead + bytes));
  }
}

absl::Status delete_key_rows(Session& session, std::span<const RowRevision> rows) {
  return run_on_rows(session, "DELETE FROM {s}kv WHERE", rows, ignore_row);
}

absl::Status delete_key_rows_after(Session& session, TransactionChain& chain, Revision revision) {
  std::vector<RowRevision> rows;
  const auto add = [&](const RowRevision& row, int64_t bytes) -> absl::Status {
    if (!chain.fits(bytes))
      KEELSON_RETURN_IF_ERROR(delete_key_rows(session, std::exchange(rows, {})));
    rows.push_back(row);
    return chain.reserve(bytes);
  };
  const auto all = [](const RowRevision&) { return true; };
  KEELSON_RETURN_IF_ERROR(
      scan_key_rows(session, revision, std::numeric_limits<Revision>::max(), all, add));
  return delete_key_rows(session, rows);
}

}  // namespace keelson::sql
