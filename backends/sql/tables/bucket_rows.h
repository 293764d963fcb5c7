// The table etcd_rows: etcd's small buckets, and a few buckets of Keelson's own.
//
// A client chooses the names of users and roles and the number of their permissions, so a row can
// exceed the engine's limits. Such rows are concatenated, and stored in chunks in a second bucket.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/contract/checkpoint.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

using RowMap = std::map<std::string, std::string, std::less<>>;

// These work on rows as they are stored.
absl::StatusOr<RowMap> read_rows(Session& session, std::string_view bucket);
absl::StatusOr<std::optional<std::string>> read_row(Session& session, std::string_view bucket,
                                                    std::string_view key);
// REQUIRES: a lock excludes other writers of the row.
absl::Status put_row(Session& session, std::string_view bucket, std::string_view key,
                     std::string_view value);
absl::Status delete_row(Session& session, std::string_view bucket, std::string_view key);

// One of etcd's buckets as it is stored.
struct StoredBucket {
  RowMap rows;
  RowMap chunks;  // in chunk_bucket()
};
std::string chunk_bucket(backends::Bucket bucket);
absl::StatusOr<StoredBucket> read_bucket(Session& session, backends::Bucket bucket);
// A long key that `before` has stays where it is, for releases that do not read chunks. Pure.
StoredBucket split_bucket(const Dialect& dialect, RowMap rows, const RowMap& before);
// DataLoss if the chunks are malformed. Pure.
absl::StatusOr<RowMap> join_bucket(StoredBucket stored);

}  // namespace keelson::sql
