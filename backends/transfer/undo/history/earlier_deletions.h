// Finds what was deleted shortly before a namespace, as by `helm uninstall`. An undo of the
// namespace does not bring that back, and only the operator knows whether it was a mistake too.
// The function blocks; one thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backends/transfer/undo/past/past.h"
#include "backends/transfer/undo/plan/plan.h"

namespace keelson::undo {

// The moment of States::past.
struct Moment {
  Revision revision = 0;
  std::optional<absl::Time> time = std::nullopt;  // without one, all earlier changes count
};

// A sentence for the operator, or "" if there is no such deletion. Errors are those of `past`.
absl::StatusOr<std::string> describe_earlier_deletions(ChangeSource& past, const States& states,
                                                       const std::vector<std::string>& namespaces,
                                                       const Moment& moment,
                                                       const ValueReader& values);

}  // namespace keelson::undo
