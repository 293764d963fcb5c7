// Injected bugs: a simulation whose checkers do not catch them proves nothing.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <iostream>
#include <string>

#include "tests/sim/disasters.h"
#include "tests/sim/first_seed.h"
#include "tests/sim/life.h"

namespace keelson::sim {
namespace {

using core::InjectedBug;

struct Case {
  const char* name;
  InjectedBugs bugs;
  Story (*story)() = nullptr;     // null: arbitrary faults
  const char* refusal = nullptr;  // if set, the fault is a start that fails with this text
};

class InjectedBugTest : public testing::TestWithParam<Case> {};

// In a process of its own, since an assertion of the server may end it. That does not count, nor
// does an exit with an error: a real bug need not be so kind.
bool a_checker_catches(uint64_t seed, const Case& bug) {
  static constexpr int kCaught = 42;
  std::cout << std::flush;
  const pid_t child = fork();
  if (child == 0) {
    (void)!freopen("/dev/null", "w", stderr);
    Story story = bug.story != nullptr ? bug.story() : Story();
    story.bugs = bug.bugs;
    story.bugs.on_deadlock = [] { _exit(kCaught); };
    const Outcome outcome = live(seed, story);
    if (outcome.fault.empty() ||
        (bug.refusal != nullptr ? outcome.fault.find(bug.refusal) == std::string::npos
                                : outcome.crashed))
      _exit(0);
    std::cout << "seed " << seed << ": " << outcome.fault << '\n' << std::flush;
    _exit(kCaught);
  }
  int status = 0;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  return WIFEXITED(status) && WEXITSTATUS(status) == kCaught;
}

TEST_P(InjectedBugTest, IsCaughtByAChecker) {
  const uint64_t first = first_seed();
  for (uint64_t seed = first; seed < first + 1000; ++seed) {
    if (a_checker_catches(seed, GetParam())) return;
  }
  FAIL() << "no checker found a fault";
}

INSTANTIATE_TEST_SUITE_P(
    All, InjectedBugTest,
    testing::Values(
        Case{"VoteForgotten", {InjectedBug::kVoteForgotten}},
        Case{"OldTermCounted", {InjectedBug::kOldTermCounted}},
        Case{"ReadKeptAcrossTerms", {InjectedBug::kReadKeptAcrossTerms}},
        Case{"ChangesOverlap", {InjectedBug::kChangesOverlap}},
        Case{"VoteForShorterLog", {InjectedBug::kVoteForShorterLog}},
        Case{"UnsavedAcknowledged", {InjectedBug::kUnsavedAcknowledged}},
        Case{"NewerEntriesCut", {InjectedBug::kNewerEntriesCut}},
        Case{"ReadUnconfirmed", {InjectedBug::kReadUnconfirmed}},
        Case{"ReadBeforeOwnEntry", {InjectedBug::kReadBeforeOwnEntry}},
        Case{"MembersNotRestored", {InjectedBug::kMembersNotRestored}},
        Case{"ResponsesOvertakeSaves", {InjectedBug::kResponsesOvertakeSaves}},
        Case{"StateBetweenEntries",
             {InjectedBug::kStateBetweenEntries},
             nullptr,
             "not a torn write"},
        Case{"StateBeforeEntries",
             {InjectedBug::kStateBeforeEntries},
             nullptr,
             "before the commit index"},
        Case{"CheckpointAheadOfWal",
             {InjectedBug::kCheckpointAheadOfWal},
             nullptr,
             "before the database file"},
        Case{"FailedSyncIgnored", {InjectedBug::kFailedSyncIgnored}},
        Case{"ProposalOutlivesTerm", {InjectedBug::kProposalOutlivesTerm}, lost_proposal_story},
        Case{"RetriedAfterSnapshot", {InjectedBug::kRetriedAfterSnapshot}, lost_proposal_story},
        Case{"AcknowledgedBeforeTheSync", {.forgetful = true}, failed_sync_story},
        Case{"ProgressAheadOfEvents", {.progress_ahead = true}},
        Case{"FullDiskIgnored", {InjectedBug::kFullDiskIgnored}, full_disk_story},
        Case{"WipedMemberVotes", {.no_bootstrap_check = true}, wiped_member_story},
        Case{"QuorumGivenAway", {.no_reconfiguration_check = true}, risky_reconfiguration_story}),
    [](const auto& each) { return each.param.name; });

// One for each wait of the log and the store.
INSTANTIATE_TEST_SUITE_P(
    Deadlocks, InjectedBugTest,
    testing::Values(Case{"CheckpointWaitsForWal", {InjectedBug::kCheckpointWaitsForWal}},
                    Case{"CheckpointPausesForEver", {InjectedBug::kCheckpointPausesForEver}},
                    Case{"StopWaitsForStore", {InjectedBug::kStopWaitsForStore}},
                    Case{"EntriesWaitForMemory",
                         {.deadlock = store::InjectedDeadlock::kEntriesWaitForMemory},
                         scarce_memory_story},
                    Case{"RequestWaitsForMemory",
                         {.deadlock = store::InjectedDeadlock::kRequestWaitsForMemory},
                         scarce_memory_story},
                    Case{"HashWaitsForRemoval",
                         {.deadlock = store::InjectedDeadlock::kHashWaitsForRemoval}},
                    Case{"InstallWaitsForReaders",
                         {.deadlock = store::InjectedDeadlock::kInstallWaitsForReaders},
                         scarce_memory_story}),
    [](const auto& each) { return each.param.name; });

}  // namespace
}  // namespace keelson::sim
