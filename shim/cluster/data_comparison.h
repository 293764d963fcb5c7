// Whether this member and its peers hold the same data, while clients go on writing.
//
// A peer reports its revision, its last compaction and its hash after a linearizable read. This
// member notes its own revisions before it asks, and again after a linearizable read of its own. If
// both have applied the same log to the same state, the peer's revisions lie between those two, and
// the hashes at the peer's revision are equal. So are the auth revisions, unless this member's has
// changed meanwhile. Leases without keys, and passwords, are not compared.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/model/cluster.h"
#include "api/model/store.h"
#include "shim/cluster/current_hashes.h"

namespace keelson::cluster {

enum class Agreement : uint8_t {
  kUnknown,  // no response, no leader, or a compaction in between: try again
  kSame,
  kDifferent,
};

struct StoreRevisions {
  Revision current = 0;
  Revision compacted = -1;
  std::string auth = {};  // see auth_summary()
};

// What one comparison with one peer has seen.
struct DataObservation {
  StoreRevisions before, after;  // of this member
  PeerHash theirs;
  std::optional<model::HashReply> own;  // at the peer's revision, if this member can hash that
};

struct DataVerdict {
  Agreement agreement = Agreement::kUnknown;
  std::string evidence = {};  // of a difference, for an operator
};

// Pure.
DataVerdict judge_data(const DataObservation& seen);

struct PeerVerdict {
  model::Member member;
  DataVerdict verdict;
};

// One verdict for each of `peers`, in their order. A difference counts only if a second comparison
// shows one too; `on_suspicion`, if set, is called before that. Costs each member about as much as
// the hash of a compaction. Blocks.
std::vector<PeerVerdict> compare_with_peers(model::Store& store, const PeerCalls& calls,
                                            const std::vector<model::Member>& peers,
                                            const std::function<void()>& on_suspicion = nullptr);

// The largest group of `peers` that have the same hash as each other. Blocks.
std::vector<model::Member> largest_agreeing_group(const PeerCalls& calls,
                                                  const std::vector<model::Member>& peers);

}  // namespace keelson::cluster
