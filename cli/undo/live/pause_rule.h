// Whether taking the Lease of kube-controller-manager pauses its controllers, and nothing else.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "api/kubernetes/objects/leader_lease.h"

namespace keelson::undo {

// Begins the holderIdentity of an undo.
inline constexpr std::string_view kUndoHolder = "keelson-undo_";

struct PauseEvidence {
  bool has_lease = false;
  std::optional<kubernetes::LeaderRecord> record = std::nullopt;  // unless it is unreadable
  bool other_undo_runs = false;  // it holds the Lease, and renews it
  std::string node = {};         // the stored value of some Node
  absl::Time now = {};
};

// FailedPrecondition if it does not. The message says what to stop instead.
absl::Status judge_pause(const PauseEvidence& evidence);

// For an operator who says that the controllers are stopped: FailedPrecondition if one has renewed
// the Lease within its duration.
absl::Status judge_stopped(const PauseEvidence& evidence);

}  // namespace keelson::undo
