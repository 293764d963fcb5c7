// Bugs that simulations inject to show that their checkers detect them. They take effect only in
// the *_with_bugs test targets and are not compiled into the server (api/base/injected_bug.h).
#pragma once

#include <cstdint>

namespace keelson::core {

enum class InjectedBug : uint8_t {
  kNone,
  kFullDiskIgnored,      // a member whose disk is full keeps its role
  kVoteForgotten,        // a vote is not saved
  kVoteForShorterLog,    // the candidate's log is not checked
  kOldTermCounted,       // an entry of an earlier term is committed by counting replicas
  kUnsavedCounted,       // the leader counts its own entries before they are durable
  kUnsavedAcknowledged,  // a follower acknowledges entries before they are durable
  kCommitUnchecked,      // a follower commits beyond the entries that it has matched
  kNewerEntriesCut,      // a delayed append truncates newer entries
  kReadUnconfirmed,      // reads are served without confirmation by a quorum
  kReadBeforeOwnEntry,   // a new leader serves reads at a possibly stale commit index
  kReadKeptAcrossTerms,  // a ReadIndex response of one term confirms reads of the next
  kChangesOverlap,       // a configuration change is accepted while another is pending
  kMembersNotRestored,   // a snapshot's configuration is ignored
};

}  // namespace keelson::core
