// Compares the log with a position by its chain of hashes, and tells another history from a corrupt
// one. The functions use the caller's session.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/digest.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/log_table.h"

namespace keelson::sql {

enum class History : uint8_t {
  kSame,     // the log leads through the position
  kOther,    // it ends earlier, or has other batches
  kUnknown,  // it is truncated after the position
};
// REQUIRES: `head` was read for `position`.
absl::StatusOr<History> compare_history(Session& session, base::Digests& digests,
                                        const Position& position, const Head& head);

// DataLoss if the batch `seq` contradicts the hash that the database itself has before it. False
// if either is missing.
absl::StatusOr<bool> check_batch(Session& session, base::Digests& digests, int64_t seq);

// kRejected if the head is not the end of the log, so that no append could be read back.
// That is no DataLoss, because it also holds for a moment while a dump is loaded.
absl::Status check_head(Session& session);

}  // namespace keelson::sql
