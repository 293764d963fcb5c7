#include "backends/sql/tables/bucket_rows.h"

#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/wire.h"

namespace keelson::sql {

namespace {

constexpr size_t kChunkBytes = size_t{1} << 20;
constexpr uint32_t kKeyField = 1, kValueField = 2;

}  // namespace

absl::StatusOr<RowMap> read_rows(Session& session, std::string_view bucket) {
  RowMap rows;
  KEELSON_RETURN_IF_ERROR(
      session.execute("SELECT {key}, value FROM {s}etcd_rows WHERE bucket = $1", {Text{bucket}},
                      [&](const Row& row) { rows.emplace(row.bytes(0), row.bytes(1)); }));
  return rows;
}

absl::StatusOr<std::optional<std::string>> read_row(Session& session, std::string_view bucket,
                                                    std::string_view key) {
  std::optional<std::string> value;
  KEELSON_RETURN_IF_ERROR(
      session.execute("SELECT value FROM {s}etcd_rows WHERE bucket = $1 AND {key} = $2",
                      {Text{bucket}, Bytes{key}}, [&](const Row& row) { value = row.bytes(0); }));
  return value;
}

absl::Status put_row(Session& session, std::string_view bucket, std::string_view key,
                     std::string_view value) {
  const Param row[] = {Text{bucket}, Bytes{key}, Bytes{value}};
  KEELSON_ASSIGN_OR_RETURN(
      const int64_t updated,
      session.update("UPDATE {s}etcd_rows SET value = $3 WHERE bucket = $1 AND {key} = $2", row));
  if (updated != 0) return absl::OkStatus();
  return session.execute("INSERT INTO {s}etcd_rows (bucket, {key}, value) VALUES ($1, $2, $3)",
                         row);
}

absl::Status delete_row(Session& session, std::string_view bucket, std::string_view key) {
  return session.execute("DELETE FROM {s}etcd_rows WHERE bucket = $1 AND {key} = $2",
                         {Text{bucket}, Bytes{key}});
}

std::string chunk_bucket(backends::Bucket bucket) {
  return std::string(backends::bucket_name(bucket)) + "/chunks";
}

absl::StatusOr<StoredBucket> read_bucket(Session& session, backends::Bucket bucket) {
  const std::string_view name = backends::bucket_name(bucket);
  const std::string chunks = chunk_bucket(bucket);
  StoredBucket stored;
  KEELSON_RETURN_IF_ERROR(
      session.execute("SELECT bucket, {key}, value FROM {s}etcd_rows WHERE bucket IN ($1, $2)",
                      {Text{name}, Text{chunks}}, [&](const Row& row) {
                        RowMap& rows = row.text(0) == name ? stored.rows : stored.chunks;
                        rows.emplace(row.bytes(1), row.bytes(2));
                      }));
  return stored;
}

StoredBucket split_bucket(const Dialect& dialect, RowMap rows, const RowMap& before) {
  std::string large;
  std::erase_if(rows, [&](const auto& row) {
    const auto& [key, value] = row;
    const bool key_fits = key.size() <= dialect.max_row_key || before.contains(key);
    if (key_fits && value.size() <= dialect.max_row_value) return false;
    base::wire::append_message(large, kKeyField, key);
    base::wire::append_message(large, kValueField, value);
    return true;
  });
  StoredBucket stored{std::move(rows), {}};
  for (size_t offset = 0; offset < large.size(); offset += kChunkBytes) {
    stored.chunks.emplace(base::be64(offset), large.substr(offset, kChunkBytes));
  }
  return stored;
}

absl::StatusOr<RowMap> join_bucket(StoredBucket stored) {
  std::string large;
  for (const auto& [offset, chunk] : stored.chunks) large += chunk;
  std::string_view key;
  base::wire::Reader reader(large);
  while (reader.next()) {
    if (reader.field() == kKeyField) key = reader.bytes();
    if (reader.field() == kValueField) stored.rows[std::string(key)] = reader.bytes();
  }
  if (!reader.ok()) return absl::DataLossError("the chunks in table etcd_rows are malformed");
  return std::move(stored.rows);
}

}  // namespace keelson::sql
