// How often the log thread reads the log's head for the batches of other instances. Rented
// databases bill for each statement, so it polls quickly only while a watch can gain by that.
// Linearizable reads do not depend on it. Pure.
#pragma once

#include <optional>

#include "api/base/clock.h"
#include "backends/sql/options.h"

namespace keelson::sql {

// What this instance knows about the others.
struct Peers {
  bool live = false;
  // Since one has joined or appended a batch. None: neither has happened.
  std::optional<base::Duration> quiet_for;
};

// Each kube-apiserver renews a lease every 10 s, so its instance never counts as quiet.
inline constexpr base::Duration kPeersQuietAfter = std::chrono::seconds(30);

// For a database without notifications. From SqlOptions::poll to poll_beside_notifications.
base::Duration poll_interval(const SqlOptions& options, const Peers& peers);

}  // namespace keelson::sql
