#include "backends/native/space/quorum_space.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace keelson::native {

using backends::DiskSpace;

void QuorumSpace::update(bool tight, base::MonotonicTime now, const backends::Roster& roster,
                         MemberId self, node::Network* network) {
  constexpr base::Duration kQuestionInterval = std::chrono::milliseconds(100);
  if (!tight) [[likely]] {
    others_.store(Others::kUnknown, std::memory_order_relaxed);
    return;
  }
  if (network == nullptr) return others_.store(Others::kLackQuorum);
  if (now < next_question_ || asking_.exchange(true)) return;
  next_question_ = now + kQuestionInterval;
  std::vector<std::vector<std::string>> peers;
  size_t voters = 0;
  for (const auto& [id, member] : roster.members) {
    if (member.is_learner) continue;
    ++voters;
    if (id != self && network->active_since(id)) peers.push_back(member.peer_urls);
  }
  // etcd and older releases cannot tell, and count as having room.
  using Report = absl::StatusOr<node::DiskReport>;
  const auto has_room = [](const Report& report) {
    return report.ok() ? report->has_spare_room : absl::IsUnimplemented(report.status());
  };
  network->ask_about_disks(peers, [=, this](const std::vector<Report>& reports) {
    const auto with_room = static_cast<size_t>(std::ranges::count_if(reports, has_room));
    others_ = with_room > voters / 2 ? Others::kHaveQuorum : Others::kLackQuorum;
    asking_ = false;
  });
}

DiskSpace QuorumSpace::for_cluster(DiskSpace own) const {
  switch (others_.load(std::memory_order_relaxed)) {
    case Others::kUnknown:
      return std::min(own, DiskSpace::kLow);
    case Others::kHaveQuorum:
      return DiskSpace::kEnough;
    case Others::kLackQuorum:
      break;
  }
  return own;
}

}  // namespace keelson::native
