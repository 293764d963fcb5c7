// Whether all members hold the same data, by the rules of etcd 3.7: the hash of one revision has to
// be the same everywhere. A member with another one is named in a CORRUPT alarm, which stops all
// writes until somebody has looked.
#pragma once

#include <functional>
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
  base::Duration patience;  // of one question, to this member or to others
};

// Blocks; one thread.
class HashChecks {
 public:
  explicit HashChecks(HashCheckParts parts) : parts_(std::move(parts)) {}

  // The initial corruption check. DataLoss: a peer with the same compact revision has another hash
  // at this member's revision. Peers that do not respond are skipped.
  absl::Status at_start(MemberId self);

  // Both are for the leader, and do nothing elsewhere.

  // The newest revision, before and behind a barrier (--corrupt-check-time).
  void newest();
  // What the last compactions left, from the newest on, until one could be compared everywhere
  // (--compact-hash-check-time). Hashes of compactions are kept, so this costs next to nothing.
  void compactions();

 private:
  struct Group {
    uint32_t hash = 0;
    std::vector<MemberId> members;
  };

  bool own_hash(Revision revision, model::HashReply& out);
  std::vector<MemberHash> hashes_of_others(Revision revision);
  bool same_everywhere(const model::HashReply& own, const std::vector<MemberHash>& others);
  void blame_minority(const model::HashReply& own, std::vector<Group> groups, size_t members);
  void raise(MemberId member);

  const HashCheckParts parts_;
  Revision checked_ = 0;    // the newest compaction that was the same everywhere
  Revision forgotten_ = 0;  // a compaction of which no hash is kept, as after a restart
};

}  // namespace keelson::cluster
