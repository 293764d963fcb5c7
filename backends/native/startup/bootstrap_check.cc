#include "backends/native/startup/bootstrap_check.h"

#include <algorithm>
#include <string>

#include "api/base/bytes.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
using State = PeerReport::State;

// The first words are etcd's, which charts and operators look for.
absl::Status already_bootstrapped(MemberId member, const std::string& advice) {
  return absl::FailedPreconditionError("member " + base::hex_id(member.value()) +
                                       " has already been bootstrapped" + advice);
}
}  // namespace

absl::Status lost_data_error(MemberId self) {
  return already_bootstrapped(self,
                              ", but its data directory is empty: check --data-dir and its mount. "
                              "If the data is lost, set --initial-cluster-state=existing, then run "
                              "`etcdctl member remove` and `etcdctl member add`");
}

absl::Status check_never_started(MemberId self, std::span<const std::string> peer_urls,
                                 std::span<const PeerReport> peers) {
  for (const PeerReport& peer : peers) {
    for (const model::Member& member : peer.members) {
      const bool same_url =
          std::ranges::find_first_of(peer_urls, member.peer_urls) != peer_urls.end();
      if ((member.id == self || same_url) && !member.client_urls.empty())
        return lost_data_error(member.id);
    }
  }
  return absl::OkStatus();
}

absl::Status check_bootstrap(const backends::Identity& self, std::span<const std::string> peer_urls,
                             std::span<const PeerReport> peers) {
  KEELSON_RETURN_IF_ERROR(check_never_started(self.member, {}, peers));
  size_t responded = 1;  // this member
  for (const PeerReport& peer : peers) {
    const bool same_cluster =
        peer.state == State::kRunning && peer.cluster == self.cluster && !peer.members.empty();
    if (same_cluster && std::ranges::count(peer.members, self.member, &model::Member::id) == 0) {
      return already_bootstrapped(self.member,
                                  " and was removed from the cluster: run `etcdctl member add`, "
                                  "and start it with --initial-cluster-state=existing");
    }
    if (same_cluster || peer.state == State::kEmpty) ++responded;
  }
  // Another cluster has a member at this URL. Either that cluster has grown, so that its flags give
  // other IDs, or the operator is replacing it member by member. Neither may bootstrap while it
  // runs.
  if (const absl::Status taken = check_never_started(self.member, peer_urls, peers); !taken.ok()) {
    return absl::UnavailableError(
        base::error_text(taken) +
        ". To replace the cluster with an empty one, stop its remaining members");
  }
  if (std::ranges::count(peers, State::kRecovering, &PeerReport::state) > 0) {
    return absl::UnavailableError("a peer is still loading its data");
  }
  const size_t size = peers.size() + 1;
  if (responded > size / 2) return absl::OkStatus();
  return absl::UnavailableError(std::to_string(responded) + " of " + std::to_string(size) +
                                " initial members are up, which is not a quorum");
}

}  // namespace keelson::native
