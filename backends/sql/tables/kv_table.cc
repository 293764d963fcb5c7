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
constexpr size_t kRowsPerDelete = 1000;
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
    return (bytes < kPortionBytes && chain.fits(bytes)) || flush();
  });
  if (status.ok() && !portion.empty()) flush();
  return status;
}

absl::Status scan_key_rows(
    Session& session, Revision after, Revision last,
    absl::FunctionRef<absl::Status(const RowRevision& row, int64_t bytes)> visit) {
  constexpr std::string_view kStatement =
      "SELECT main, sub, length(value) + coalesce(length({key}), 0) FROM {s}kv "
      "WHERE {after} AND main <= $3 ORDER BY main, sub LIMIT 20000";
  for (RowRevision from{after, kLastSub};;) {
    std::vector<std::pair<RowRevision, int64_t>> page;
    KEELSON_RETURN_IF_ERROR(
        session.execute(kStatement, {from.main, from.sub, last}, [&](const Row& row) {
          page.emplace_back(RowRevision{row.integer(0), row.integer(1)}, row.integer(2));
        }));
    if (page.empty()) return absl::OkStatus();
    for (const auto& [row, bytes] : page) KEELSON_RETURN_IF_ERROR(visit(row, kRowOverhead + bytes));
    from = page.back().first;
  }
}

absl::Status delete_key_rows(Session& session, std::span<const RowRevision> rows) {
  while (!rows.empty()) {
    const size_t count = std::min(rows.size(), kRowsPerDelete);
    std::string statement = "DELETE FROM {s}kv WHERE (main, sub) IN ({values}";
    for (const RowRevision& row : rows.first(count))
      absl::StrAppend(&statement, "(", row.main, ",", row.sub, "),");
    statement.back() = ')';
    KEELSON_RETURN_IF_ERROR(session.execute(statement));
    rows = rows.subspan(count);
  }
  return absl::OkStatus();
}

absl::Status delete_key_rows_after(Session& session, TransactionChain& chain, Revision revision) {
  std::vector<RowRevision> rows;
  const auto add = [&](const RowRevision& row, int64_t bytes) -> absl::Status {
    if (!chain.fits(bytes))
      KEELSON_RETURN_IF_ERROR(delete_key_rows(session, std::exchange(rows, {})));
    rows.push_back(row);
    return chain.reserve(bytes);
  };
  KEELSON_RETURN_IF_ERROR(
      scan_key_rows(session, revision, std::numeric_limits<Revision>::max(), add));
  return delete_key_rows(session, rows);
}

}  // namespace keelson::sql
