// Faults that a simulation plants, to show that its checkers would notice them. A server has none.
#pragma once

#include <cstdint>

namespace keelson::core {

enum class Mistake : uint8_t {
  kNone,
  kFullDiskIgnored,      // a member whose disk is full keeps its role
  kVoteForgotten,        // a vote is not saved
  kVoteForShorterLog,    // a candidate's log is not looked at
  kOldTermCounted,       // an entry of an earlier term is committed by counting
  kUnsavedCounted,       // the leader counts itself before its disk has the entries
  kUnsavedAcknowledged,  // a follower answers before its disk has the entries
  kCommitUnchecked,      // a follower takes the leader's commit beyond what it compared
  kNewerEntriesCut,      // a late append cuts off what came after it
  kReadUnconfirmed,      // reads are answered without asking a quorum
  kReadBeforeOwnEntry,   // a new leader reads at a commit index that may be old
  kReadKeptAcrossTerms,  // an answer of one leadership confirms reads of the next
  kChangesOverlap,       // a second change of the members while one is under way
  kMembersNotRestored,   // a snapshot's members are ignored
};

}  // namespace keelson::core
