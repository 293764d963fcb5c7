// The one row of the table `checkpoint`: which state the tables kv and etcd_rows hold.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/ids.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// A checkpoint that exceeds one transaction goes through these phases (checkpoint_writer.h).
enum class CheckpointPhase : uint8_t {
  kComplete,
  kStaging,   // the header is still the old one; later rows of kv and the journal do not count
  kApplying,  // the header is the new one; the journal's changes count as if they were made
};

struct CheckpointHeader {
  Position at;                 // after the last batch that is included completely
  uint64_t applied_index = 0;  // the last entry that is included; it may be in the next batch
  Revision revision = 0;
  Revision finished_compact = -1;
  CheckpointPhase phase = CheckpointPhase::kComplete;
};

// kConnectionLost if the server is a replica or has no header.
absl::StatusOr<CheckpointHeader> read_header(Session& session);
// kConflict unless the stored header is at the batch `old_seq`.
absl::Status write_header(Session& session, int64_t old_seq, const CheckpointHeader& header);

}  // namespace keelson::sql
