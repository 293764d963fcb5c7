#include "backends/sql/session.h"

namespace keelson::sql {

absl::Status SqlError::status() const {
  switch (failure) {
    case Failure::kNone:
      return absl::OkStatus();
    case Failure::kLost:
      return absl::UnavailableError(text);
    case Failure::kConflict:
    case Failure::kStaleKeyring:
      return absl::AbortedError(text);
    case Failure::kNoWrites:
      return absl::ResourceExhaustedError(text);
    case Failure::kRefused:
      break;
  }
  return absl::FailedPreconditionError(text);
}

}  // namespace keelson::sql
