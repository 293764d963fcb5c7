// Whether all members hold the same data, by the rules of etcd 3.7: the hash of one revision has to
// be the same everywhere. A member with another one is named in a CORRUPT alarm, which stops all
// writes until somebody has looked. hash_verdict.h has the one difference from etcd.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/base/log.h"
#include "api/base/waiter.h"
#include "api/model/cluster.h"
#include "api/model/store.h"
#include "shim/cluster/hash_calls.h"
#include "shim/cluster/hash_verdict.h"

namespace keelson::cluster {

// The hashes of all other members at a revision.
using AskHashes = std::function<void(Revision, base::Done<std::vector<MemberHash>>)>;

// All outlive the checks.
struct HashCheckParts {
  model::Store& store;
  model::Cluster& cluster;
  AskHashes others;
  base::Waiter& waiter;
  base::Logger& logger;
  const base::Clock& clock;
  base::Duration patience;  // of one question, to this member or to others
};

// Blocks; one thread.
class HashChecks {
 public:
  explicit HashChecks(HashCheckParts parts) : parts_(std::move(parts)) {}

  // The initial corruption check. DataLoss: a peer with the same compact revision has another hash
  // at this member's revision. Peers that do not respond are skipped.
  absl::Status at_start(MemberId self);

  // Both are for the leader. Elsewhere they begin no comparison.

  // The newest revision, before and behind a barrier (--corrupt-check-time).
  void newest();
  // What the last compactions left, from the newest on, until one could be compared everywhere
  // (--compact-hash-check-time). Hashes of compactions are kept, so this costs next to nothing.
  // After a tie, the next calls pursue only that, until it has led to an alarm.
  void compactions();

 private:
  // Of one compaction.
  struct Comparison {
    model::HashReply own;
    std::vector<HashVote> votes;  // of all members, this one included
  };
  struct Tie {
    Comparison comparison;
    base::MonotonicTime since;
  };

  bool own_hash(Revision revision, model::HashReply& out);
  std::vector<MemberHash> hashes_of_others(Revision revision);
  std::optional<uint32_t> comparable_hash(const model::HashReply& own, const MemberHash& other);
  bool compare(const model::HashReply& own);
  void pursue_tie();
  bool report(const model::HashReply& own, const HashVerdict& verdict);
  bool raise(MemberId member);

  const HashCheckParts parts_;
  Revision checked_ = 0;    // the newest compaction that was the same everywhere
  Revision forgotten_ = 0;  // a compaction of which no hash is kept, as after a restart
  std::optional<Tie> tie_;  // a mismatch that no alarm has reported yet
};

}  // namespace keelson::cluster
