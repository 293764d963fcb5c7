// Finds what was deleted shortly before a namespace, as by `helm uninstall`. Only the operator
// knows whether that was a mistake too. The function blocks; one thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/undo/past/past.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// The moment of States::past.
struct Moment {
  Revision revision = 0;
  std::optional<absl::Time> time = std::nullopt;  // without one, all earlier changes count
};

struct EarlierDeletions {
  std::string note;  // a sentence for the operator; "" if there are none
  // Set if some were still going on, as after `kubectl delete -f` of a claim and its namespace: the
  // revision before the first of those began, unless going back to it would lose a write.
  std::optional<Revision> before_unfinished = std::nullopt;
};

// Errors are those of `past`.
absl::StatusOr<EarlierDeletions> find_earlier_deletions(history::ChangeSource& past,
                                                        const States& states,
                                                        const std::vector<std::string>& namespaces,
                                                        const Moment& moment,
                                                        const ValueReader& values);

}  // namespace keelson::undo
