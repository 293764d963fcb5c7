#include "backends/sql/log/poll_interval.h"

#include <algorithm>

namespace keelson::sql {

namespace {
// A poll is also how an instance notices a failover, which it has to confirm to its peers within
// SqlOptions::witness_timeout. So polls beside quiet peers stay far below that.
constexpr int kQuietPollFactor = 5;
}  // namespace

base::Duration poll_interval(const SqlOptions& options, const Peers& peers) {
  const bool peers_write = peers.quiet_for && *peers.quiet_for < kPeersQuietAfter;
  if (peers_write) return options.poll;
  const base::Duration longest = options.poll_beside_notifications;
  return peers.live ? std::min(kQuietPollFactor * options.poll, longest) : longest;
}

}  // namespace keelson::sql
