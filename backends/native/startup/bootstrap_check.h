// Whether a member without data may take an identity.
//
// Raft relies on a member remembering its votes and the entries that it acknowledged. One that has
// lost its disk and comes back under its old ID can elect a leader that lacks committed writes.
// Only its peers can tell that it ran before: a member publishes its client URLs when it starts.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/model/cluster.h"
#include "backends/contract/log.h"

namespace keelson::native {

// One peer's response to a request for its member list.
struct PeerReport {
  enum class State : uint8_t {
    kUnreachable,
    kEmpty,       // has no data either, and is about to bootstrap or join
    kRecovering,  // has data, and is still loading it
    kRunning,     // only then `cluster` and `members` are set
  };
  State state = State::kUnreachable;
  ClusterId cluster;
  std::vector<model::Member> members;
};

// FailedPrecondition with etcd's "has already been bootstrapped", and what to do.
absl::Status lost_data_error(MemberId self);

// That error if a peer knows that `self`, or a member at one of `peer_urls`, has run before.
absl::Status check_never_started(MemberId self, std::span<const std::string> peer_urls,
                                 std::span<const PeerReport> peers);

// For a member of a new cluster; `peers` has one report for each other initial member.
// FailedPrecondition: `self` has run before or was removed. Unavailable: ask again, because another
// cluster has a member at one of `peer_urls`, a peer is recovering, or too few have responded to
// make a quorum, without which nothing could be served anyway.
absl::Status check_bootstrap(const backends::Identity& self, std::span<const std::string> peer_urls,
                             std::span<const PeerReport> peers);

}  // namespace keelson::native
