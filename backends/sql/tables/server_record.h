// What the database remembers about the server that it is written through, and about revision
// bumps. It is a row of etcd_rows, so a failover or a restore carries it to another server, where
// it no longer matches. Times are milliseconds on the database's clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/instance_table.h"

namespace keelson::sql {

// The batches of bumps have this instance ID, and ServerRecord::bumped as their counter.
inline constexpr int64_t kBumpInstance = 0;
// More revisions than a failover can lose.
inline constexpr int64_t kDefaultBump = 1'000'000'000;

struct ServerRecord {
  std::string server;  // ServerIdentity::id; "" until an instance has recorded it
  int64_t epoch = 0;   // of two servers that accept writes, the higher one wins
  int64_t created_at = 0, changed_at = 0;
  int64_t bumped = 0;  // the sum of all bumps
  int64_t bumped_at = 0;
  // A bump that is due at `due_at`, unless all `witnesses` confirm that they lost nothing.
  int64_t due_bump = 0;
  int64_t due_at = 0;
  std::vector<int64_t> witnesses;  // instances that have yet to confirm
  friend bool operator==(const ServerRecord&, const ServerRecord&) = default;
};

absl::StatusOr<ServerRecord> read_server_record(Session& session);
// REQUIRES: an open transaction that has called lock_head().
absl::Status write_server_record(Session& session, const ServerRecord& record);

// The epoch of a server that takes over at the time `now`. It follows the clock, so that of two
// that took over without knowing of each other, the later one wins.
inline int64_t next_epoch(int64_t epoch, int64_t now) {
  return std::max(epoch + 1, now);
}
// By how much to bump at the time `now`.
int64_t bump_amount(const ServerRecord& record, int64_t now);
// Whether the instance's release can apply a bump.
bool supports_bump(const InstanceRow& instance);
// Appends a bump to the log and writes `record` with it. REQUIRES: as write_server_record().
absl::Status append_bump(Session& session, int64_t amount, ServerRecord& record);

// For `keelson bump-revision`. FailedPrecondition if an instance of an older release is live.
// On a server without live instances it starts an epoch, so that those elsewhere move to it.
// Returns the amount, which is bump_amount() if `amount` is 0. REQUIRES: no open transaction.
absl::StatusOr<int64_t> bump_revision(Session& session, int64_t amount);

}  // namespace keelson::sql
