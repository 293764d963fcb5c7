// Creates and upgrades the tables of docs/formats/sql_tables.md. Where the engine cannot do that in
// one transaction, every statement can be repeated, and the version is written last.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/ids.h"
#include "api/base/random.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

inline constexpr int64_t kSchemaVersion = 2;
// Set before the first value is encrypted, so that releases that cannot decrypt do not start.
inline constexpr int64_t kEncryptedVersion = 3;
// A migration or restore has claimed the tables. No server starts until it has finished.
inline constexpr int64_t kBeingFilled = 1'000'000'000;

// New tables have `first_version` from the moment that others see them. Fails if privileges are
// missing, or the version is too new or kBeingFilled.
absl::Status prepare_schema(Session& session, base::Random& random,
                            int64_t first_version = kSchemaVersion);

// FailedPrecondition if the version is too new or kBeingFilled.
absl::Status check_schema_version(int64_t version);

// 0 if there is no complete schema.
absl::StatusOr<int64_t> read_schema_version(Session& session);
absl::Status set_schema_version(Session& session, int64_t version);
absl::StatusOr<ClusterId> read_cluster_id(Session& session);

// Adds the table and the column of kEncryptedVersion, if they are missing.
// REQUIRES: an open transaction that holds Session::lock().
absl::Status add_encryption_schema(Session& session);

// Drops what prepare_schema() created. REQUIRES: an open transaction.
absl::Status drop_tables(Session& session);

// Fails if the tables have rows but no version, as while a dump is being loaded.
absl::Status refuse_partial_dump(Session& session);

}  // namespace keelson::sql
