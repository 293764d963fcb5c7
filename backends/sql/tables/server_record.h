// What the database remembers about the server that it is written through, and about revision
// bumps. It is a row of etcd_rows, so a failover or a restore carries it to another server, where
// it no longer matches. Times are milliseconds on the database's clock.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/ids.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/instance_table.h"

namespace keelson::sql {

// The batches of bumps have this instance ID, and ServerRecord::bumped as their counter.
inline constexpr int64_t kBumpInstance = 0;

// The moment at which instances or the operator began to use a server.
struct Takeover {
  int64_t epoch = 0;  // above that of all takeovers that were known then; 0: there was none
  int64_t time = 0;   // only tells apart takeovers of the same epoch
  friend bool operator==(const Takeover&, const Takeover&) = default;

  // Whether this one is later than `other`, or conflicts with it in the same epoch.
  bool supersedes(const Takeover& other) const { return epoch >= other.epoch && *this != other; }
};

struct ServerRecord {
  std::string server;          // ServerIdentity::id; "" until an instance has recorded it
  std::string data_directory;  // see ServerIdentity; releases up to 0.5.0 drop it
  int64_t epoch = 0;           // with `changed_at`, the last Takeover
  int64_t created_at = 0, changed_at = 0;
  int64_t bumped = 0;  // the sum of all bumps
  int64_t bumped_at = 0;
  // A bump that is due unless all `witnesses` soon confirm that they lost nothing.
  int64_t due_bump = 0;
  std::vector<int64_t> witnesses;  // instances that have yet to confirm
  friend bool operator==(const ServerRecord&, const ServerRecord&) = default;

  Takeover takeover() const { return {epoch, changed_at}; }
  void take_over(const ServerIdentity& identity, const Takeover& takeover);
  // Whether `server` is that one, even if its tables were created again, as chown and OPTIMIZE
  // TABLE make it seem on MySQL.
  bool names(const ServerIdentity& identity) const;
  // Whether `server` is that one on an earlier timeline, and has only been shut down cleanly since.
  // Patroni starts a primary as a standby and promotes it, which loses nothing.
  bool is_restarted(const ServerIdentity& identity) const;
};

// Which store a session leads to, and on which server.
struct StoreLabel {
  int64_t process = 0;  // see ServerIdentity
  ClusterId cluster;
  ServerRecord record;
};

absl::StatusOr<ServerRecord> read_server_record(Session& session);
// One statement, because writes wait for each round trip of a failover.
absl::StatusOr<StoreLabel> read_store_label(Session& session);
// REQUIRES: an open transaction that has called lock_head().
absl::Status write_server_record(Session& session, const ServerRecord& record);

// Records the server's current timeline and data directory, without a takeover. Does nothing unless
// the record names it or ServerRecord::is_restarted(). REQUIRES: no open transaction.
absl::Status update_recorded_identity(Session& session, const ServerIdentity& identity);

// By how much to bump at the time `now`.
int64_t bump_amount(const ServerRecord& record, int64_t now);
// Appends a bump to the log and writes `record` with it. REQUIRES: as write_server_record().
absl::Status append_bump(Session& session, int64_t amount, ServerRecord record);

// For `keelson bump-revision`. It takes the server over with an epoch from the clock, which exceeds
// those that it cannot see. Returns the amount, which is bump_amount() if `amount` is 0.
// REQUIRES: no open transaction.
absl::StatusOr<int64_t> bump_revision(Session& session, int64_t amount);

}  // namespace keelson::sql
