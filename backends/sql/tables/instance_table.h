// The table `instances`, with one row for each server process. The functions use the caller's
// session. Times are milliseconds on the database's clock.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// An instance is live, and a member, for this long after its last heartbeat.
inline constexpr int64_t kLiveMilliseconds = 10'000;

struct InstanceRow {
  int64_t id = 0;
  int64_t member = 0;
  std::string name;
  std::vector<std::string> peer_urls, client_urls;
  int64_t level = 0;       // the highest feature level that it supports
  std::string key_status;  // see key_status.h
  // Ignored by register_instance().
  int64_t seq = 0;  // the last batch that it has read
  int64_t heartbeat = 0;
  int64_t heartbeat_age = 0;
  int64_t read_at = 0;  // the time at which the heartbeat had that age
};

// Those whose heartbeat is younger than `max_age`, ascending by member ID.
absl::StatusOr<std::vector<InstanceRow>> read_instances(Session& session,
                                                        int64_t max_age = INT64_MAX / 2);
// Inserts or updates the row, with the checkpoint's position. kConflict: another instance has the
// member ID. REQUIRES: no open transaction.
absl::Status register_instance(Session& session, const InstanceRow& instance);
// Takes the member ID from other instances whose heartbeat is at least `min_age` old.
absl::Status free_member_id(Session& session, const InstanceRow& instance, int64_t min_age);
// False if the instance has no row, or if the server has another ServerIdentity::process.
absl::StatusOr<bool> write_heartbeat(Session& session, int64_t id, int64_t seq, int64_t process);
absl::Status write_key_status(Session& session, int64_t id, const std::string& key_status);
absl::Status remove_instance(Session& session, int64_t id);
// Removes those that have been silent for a day.
absl::Status remove_dead_instances(Session& session);

}  // namespace keelson::sql
