// Queries on the tables log_head, log and applied_batches. Appending is Session::append(). The
// functions use the caller's session, in its transaction if one is open.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/batch.h"

namespace keelson::sql {

// The log's head, compared with a position that an instance has reached.
struct Head {
  Position at;
  int64_t process = 0;     // of the server that responded
  bool read_only = false;  // see Dialect::read_only
  // False if the database does not have the history that leads to the position.
  bool same_history = true;
  // Whether hashes were compared. The batch at the position may have been truncated.
  bool hash_compared = true;
};
// kConnectionLost if the server is a replica or has no head.
// REQUIRES: `reached` was taken before the call, so that a lower head means a loss.
absl::StatusOr<Head> read_head(Session& session, const Position& reached);
// Waits for running appends, and blocks later ones. REQUIRES: an open transaction.
absl::Status lock_head(Session& session);

// A batch can have several MiB.
inline constexpr size_t kBatchesPerRead = 8;
// The next batches after `seq`, in order.
absl::StatusOr<std::vector<LogRow>> read_batches(Session& session, int64_t seq);
// None if the log does not have that batch.
absl::StatusOr<std::optional<std::string>> read_hash(Session& session, int64_t seq);
// The position after the last batch that has no entry above `index`; none if it is truncated.
absl::StatusOr<std::optional<Position>> position_at_index(Session& session, uint64_t index);
// Whether the log has or had a batch with that ID.
absl::StatusOr<bool> has_batch(Session& session, const BatchId& id);

// Remembers the IDs of the batches after `from` up to `to`, so that they can be truncated.
// REQUIRES: an open transaction that holds Session::lock().
absl::Status record_applied_batches(Session& session, int64_t from, int64_t to);

// The lowest seq above `after` from which the rest of the log has at most `bytes`; 0 if there is
// none. MySQL reads each of those batches to measure it.
absl::StatusOr<int64_t> first_batch_within(Session& session, int64_t bytes, int64_t after);
// Deletes the batches up to `seq`, about `max_bytes` per transaction.
// REQUIRES: no open transaction.
absl::Status truncate_log(Session& session, int64_t seq, int64_t max_bytes);

}  // namespace keelson::sql
