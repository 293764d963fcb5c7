// Bugs that simulations inject to show that their checkers detect them. They take effect only in
// the *_with_bugs test targets and are not compiled into the server (api/base/injected_bug.h).
#pragma once

#include <cstdint>

namespace keelson::core {

enum class InjectedBug : uint8_t {
  kNone,
  kFullDiskIgnored,          // a member whose disk is full keeps its role
  kVoteForgotten,            // a vote is not saved
  kVoteForShorterLog,        // the candidate's log is not checked
  kOldTermCounted,           // an entry of an earlier term is committed by counting replicas
  kUnsavedCounted,           // the leader counts its own entries before they are durable
  kUnsavedAcknowledged,      // a follower acknowledges entries before they are durable
  kCommitUnchecked,          // a follower commits beyond the entries that it has matched
  kNewerEntriesCut,          // a delayed append truncates newer entries
  kReadUnconfirmed,          // reads are served without confirmation by a quorum
  kReadBeforeOwnEntry,       // a new leader serves reads at a possibly stale commit index
  kReadKeptAcrossTerms,      // a ReadIndex response of one term confirms reads of the next
  kChangesOverlap,           // a configuration change is accepted while another is pending
  kMembersNotRestored,       // a snapshot's configuration is ignored
  kStaleSaveCounted,         // a save counts although its entries were truncated meanwhile
  kAppliedBeforeInstall,     // entries after a snapshot are delivered before it is installed
  kUnsyncedChangeApplied,    // a configuration change does not wait for the local sync
  kHeartbeatCommitsUnsaved,  // a heartbeat commits entries that were only sent
  kResponsesOvertakeSaves,   // a response that adds nothing to save is sent at once
  kStateBetweenEntries,      // one sync covers entries, a HardState, and more entries
  kStateBeforeEntries,       // a commit index is written before its entries
  kCheckpointAheadOfWal,     // a checkpoint does not wait for the WAL
  kFailedSyncIgnored,        // entries count as saved after their sync has failed
  kProposalOutlivesTerm,     // a proposal for one term is accepted in a later one
  kRetriedAfterSnapshot,     // a proposal that a snapshot may contain is proposed again
  kCheckpointWaitsForWal,    // a checkpoint waits for an entry that comes after its own
  kCheckpointPausesForEver,  // a paced checkpoint never goes on
  kStopWaitsForStore,        // a stop waits without a limit for an entry that is not committed
};

}  // namespace keelson::core
