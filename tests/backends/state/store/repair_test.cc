// Three members, of which some have a damaged database file.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "backends/native/repair/pause_rule.h"
#include "backends/native/repair/state_fetch.h"
#include "tests/backends/state/store/trio.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::seconds;

TEST(Repair, ALeaderStepsDownAndRepairsItself) {
  Trio trio;
  const int damaged = trio.leader();
  trio.damage_running(damaged);
  EXPECT_EQ(trio.members[damaged]->store().status().errors.size(), 1u);
  ASSERT_TRUE(trio.run_until([&] { return trio.repaired(damaged); }));
  EXPECT_NE(trio.leader(), damaged);
  trio.expect_healthy();
  EXPECT_OK(trio.start(damaged));
  EXPECT_EQ(trio.members[damaged]->metric("keelson_database_repairs_total"), 0);
}

TEST(Repair, TwoDamagedMembersKeepVotingAndAppending) {
  Trio trio;
  const int first = trio.leader(), second = (first + 1) % 3, healthy = (first + 2) % 3;
  trio.network.hold_snapshots(true);
  trio.damage_running(first);
  trio.damage_running(second);
  ASSERT_TRUE(trio.run_until([&] { return trio.network.held_snapshots() == 2; }));
  EXPECT_EQ(trio.leader(), healthy);
  for (int i = 0; i < 50; ++i)
    ASSERT_TRUE(trio.put("k" + std::to_string(i), std::string(2000, 'w')));
  Awaited<Error> barrier;
  trio.members[first]->store().read_barrier(barrier.done());
  trio.run_until([&] { return barrier.ready(); });
  EXPECT_NE(barrier.get(), Error::kNone);
  trio.network.hold_snapshots(false);
  ASSERT_TRUE(trio.run_until([&] { return trio.repaired(first) && trio.repaired(second); }));
  trio.expect_healthy();
}

// Returns once the healthy member lacks a committed entry, so that the others refuse it their
// votes.
void leave_behind(Trio& trio, int healthy) {
  const MemberId id = trio.members[healthy]->log().identity().member;
  trio.network.filter = [id](const core::Message& message) {
    return message.to != id || message.type != core::MessageType::kAppend;
  };
  ASSERT_TRUE(trio.put("the healthy member lacks this", "value"));
}

// Returns once the member is paused, and the state that it has asked for is held in transfer.
void begin_held_repair(Trio& trio, int damaged) {
  trio.network.hold_snapshots(true);
  trio.damage_running(damaged);
  ASSERT_TRUE(trio.run_until([&] { return trio.network.held_snapshots() == 1; }));
}

// Runs for `time`, and returns how much of it passed without a leader.
base::Duration time_without_leader(Trio& trio, base::Duration time) {
  base::Duration sum{};
  base::MonotonicTime last = trio.clock.now();
  trio.run_until(
      [&] {
        if (trio.leader() < 0) sum += trio.clock.now() - last;
        last = trio.clock.now();
        return false;
      },
      time);
  return sum;
}

TEST(Repair, TwoDamagedMembersDoNotBlockTheElectionBesideAPeerThatIsBehind) {
  Trio trio;
  const int first = trio.leader(), second = (first + 1) % 3, healthy = (first + 2) % 3;
  leave_behind(trio, healthy);
  trio.damage_running(first);
  trio.damage_running(second);
  ASSERT_TRUE(trio.run_until([&] { return trio.leader() < 0; }));
  trio.network.filter = nullptr;
  EXPECT_LT(time_without_leader(trio, seconds(20)), seconds(7));
  EXPECT_TRUE(trio.repaired(first));
  EXPECT_TRUE(trio.repaired(second));
  trio.expect_healthy();
}

TEST(Repair, AMemberLeadsDuringItsRepairUntilAHealthyPeerHasCaughtUp) {
  Trio trio;
  const int lost = trio.leader(), damaged = (lost + 1) % 3, healthy = (lost + 2) % 3;
  begin_held_repair(trio, damaged);
  leave_behind(trio, healthy);
  trio.members[lost].reset();
  ASSERT_TRUE(trio.run_until([&] { return trio.leader() == damaged; }, seconds(8)));
  EXPECT_EQ(time_without_leader(trio, seconds(5)), base::Duration::zero());
  trio.network.filter = nullptr;
  ASSERT_TRUE(trio.run_until([&] { return trio.leader() == healthy; }, seconds(1)));
  EXPECT_TRUE(trio.put("meanwhile", "value"));
  EXPECT_EQ(trio.network.held_snapshots(), 1u) << "the member has asked for the state again";
  trio.network.hold_snapshots(false);
  ASSERT_TRUE(trio.run_until([&] { return trio.repaired(damaged); }, seconds(1)));
  ASSERT_OK(trio.start(lost));
  trio.expect_healthy();
}

TEST(Repair, APausedLeaderHandsOverToAnotherVoterIfItsHealthyPeerStaysBehind) {
  Trio trio;
  const int lost = trio.leader(), damaged = (lost + 1) % 3, behind = (lost + 2) % 3;
  begin_held_repair(trio, damaged);
  leave_behind(trio, behind);
  trio.members[lost].reset();
  ASSERT_TRUE(trio.run_until([&] { return trio.leader() == damaged; }, seconds(8)));
  ASSERT_OK(trio.start(lost));
  EXPECT_TRUE(trio.run_until([&] { return trio.leader() == lost; }, seconds(2)));
}

TEST(Repair, APausedLeaderDoesNotKeepItsTermWithTheNewState) {
  Trio trio;
  const int lost = trio.leader(), damaged = (lost + 1) % 3, behind = (lost + 2) % 3;
  begin_held_repair(trio, damaged);
  leave_behind(trio, behind);
  trio.members[lost].reset();
  ASSERT_TRUE(trio.run_until([&] { return trio.leader() == damaged; }, seconds(8)));
  trio.network.hold_snapshots(false);
  ASSERT_TRUE(trio.run_until(
      [&] { return trio.members[damaged]->metric("keelson_database_repairs_total") == 1; },
      seconds(1)));
  EXPECT_NE(trio.leader(), damaged);
}

// The transfer would pin the old state, and the load would wait for it with Raft stopped.
TEST(Repair, AMemberCancelsTheSnapshotThatItSendsBeforeItLoadsOne) {
  Trio trio;
  const int receiver = (trio.leader() + 1) % 3, sender = (trio.leader() + 2) % 3;
  begin_held_repair(trio, receiver);
  trio.damage_running(sender);
  ASSERT_TRUE(trio.run_until([&] { return trio.network.held_snapshots() == 2; }));
  EXPECT_EQ(trio.network.failed_snapshots(), 0);
  trio.network.release_snapshots_to(trio.members[sender]->log().identity().member);
  ASSERT_TRUE(trio.run_until([&] { return trio.repaired(sender); }));
  EXPECT_EQ(trio.network.failed_snapshots(), 1);
  trio.network.hold_snapshots(false);
  ASSERT_TRUE(trio.run_until([&] { return trio.repaired(receiver); }, seconds(40)));
  trio.expect_healthy();
}

TEST(Repair, PausedMembersDoNotPassTheLeadershipToEachOther) {
  for (const int healthy : {0, 1, 2}) {
    Trio trio;
    const MemberId healthy_id = trio.members[healthy]->log().identity().member;
    trio.network.hold_snapshots(true);
    trio.damage_running((healthy + 1) % 3);
    trio.damage_running((healthy + 2) % 3);
    ASSERT_TRUE(trio.run_until([&] { return trio.network.held_snapshots() == 2; }));
    trio.network.cut_off(healthy_id, true);
    trio.run_for(seconds(10));
    const int paused = trio.leader();
    ASSERT_TRUE(paused >= 0 && paused != healthy);
    const Term term = trio.members[paused]->log().raft().term();
    trio.run_for(seconds(12));
    EXPECT_EQ(trio.members[paused]->log().raft().term(), term);
    trio.network.cut_off(healthy_id, false);
    EXPECT_TRUE(trio.run_until([&] { return trio.leader() == healthy; }, seconds(1)));
  }
}

TEST(Repair, ALeaderThatStepsDownPassesOverAPausedMember) {
  for (const int distance : {1, 2}) {
    Trio trio;
    const int leader = trio.leader();
    const int damaged = (leader + distance) % 3, healthy = (leader + 3 - distance) % 3;
    begin_held_repair(trio, damaged);
    trio.run_for(seconds(1));
    Awaited<Error> stepped_down;
    trio.members[leader]->log().step_down(stepped_down.done());
    ASSERT_TRUE(trio.run_until([&] { return stepped_down.ready(); }));
    EXPECT_EQ(stepped_down.get(), Error::kNone);
    EXPECT_EQ(trio.leader(), healthy);
  }
}

void remove_member(Trio& trio, int removed) {
  model::MembershipChange change;
  change.kind = model::MembershipChange::Kind::kRemove;
  change.member = trio.members[removed]->log().identity().member;
  model::Command command;
  command.body = change;
  Awaited<model::Reply> reply;
  trio.members[trio.leader()]->store().propose(std::move(command), reply.done());
  ASSERT_TRUE(trio.run_until([&] { return reply.ready(); }));
  ASSERT_EQ(reply.get().error, Error::kNone);
  trio.run_for(seconds(1));
  trio.members[removed].reset();
}

TEST(Repair, APausedMemberThatIsLeftAloneServesAgainWithoutARequest) {
  Trio trio;
  const int leader = trio.leader(), damaged = (leader + 1) % 3, other = (leader + 2) % 3;
  begin_held_repair(trio, damaged);
  remove_member(trio, other);
  remove_member(trio, leader);
  // The transfer has the time of its first byte.
  trio.run_for(seconds(35));
  Awaited<Error> barrier;
  trio.members[damaged]->store().read_barrier(barrier.done());
  ASSERT_TRUE(trio.run_until([&] { return barrier.ready(); }));
  EXPECT_EQ(barrier.get(), Error::kNone);
}

TEST(Repair, EveryIntactPeerGetsItsTurnAndTheLeaderTheLast) {
  const node::Network::DiskReports reports = {
      node::DiskReport{.member = MemberId(1), .intact = true, .leads = true},
      node::DiskReport{.member = MemberId(2), .intact = true},
      node::DiskReport{.member = MemberId(3), .intact = false},
      absl::UnavailableError("unreachable"),
      node::DiskReport{.member = MemberId(5), .intact = true},
      node::DiskReport{.member = MemberId(6), .intact = true}};
  std::map<MemberId, uint64_t> last_tried;
  uint64_t attempt = 0;
  for (const size_t expected : {1u, 4u, 5u, 0u, 1u}) {
    ASSERT_EQ(native::choose_source(reports, last_tried), expected);
    last_tried[reports[expected]->member] = ++attempt;
  }
}

TEST(Repair, AMemberDoesNotCampaignIfAHealthyPeerCanBeElected) {
  Trio trio;
  const int lost = trio.leader(), damaged = (lost + 1) % 3, healthy = (lost + 2) % 3;
  const MemberId damaged_id = trio.members[damaged]->log().identity().member;
  begin_held_repair(trio, damaged);
  trio.network.filter = [damaged_id](const core::Message& message) {
    EXPECT_FALSE(message.from == damaged_id && message.type == core::MessageType::kPreVote);
    return true;
  };
  trio.members[lost].reset();
  trio.run_for(seconds(20));
  EXPECT_EQ(trio.leader(), healthy);
}

TEST(Repair, ALeaderThatIsNeededServesUntilItsPeerHasCaughtUp) {
  Trio trio;
  const int first = trio.leader(), second = (first + 1) % 3, healthy = (first + 2) % 3;
  leave_behind(trio, healthy);
  trio.damage_running(first);
  trio.damage_running(second);
  trio.run_for(seconds(20));
  for (int second_of_test = 0; second_of_test < 120; ++second_of_test) {
    ASSERT_EQ(time_without_leader(trio, seconds(1)), base::Duration::zero());
    ASSERT_TRUE(trio.put("key", "value")) << "after " << second_of_test << " s";
  }
  trio.network.filter = nullptr;
  ASSERT_TRUE(
      trio.run_until([&] { return trio.repaired(first) && trio.repaired(second); }, seconds(40)));
  trio.expect_healthy();
}

TEST(Repair, AFailedTransferOfTheLeadershipIsNotRepeatedAtOnce) {
  native::PauseFacts facts{
      .election_timeout = seconds(1), .was_needed = true, .has_successor = true};
  EXPECT_EQ(native::decide_pause_action(facts), native::PauseAction::kTransfer);
  facts.since_transfer = seconds(9);
  EXPECT_EQ(native::decide_pause_action(facts), native::PauseAction::kMayLead);
  facts.since_transfer = seconds(10);
  EXPECT_EQ(native::decide_pause_action(facts), native::PauseAction::kTransfer);
}

TEST(Repair, WithoutAHealthyPeerTheAlarmIsRaisedAndIntactKeysAreServed) {
  Trio trio;
  for (int i = 0; i < 3; ++i) trio.damage_running(i);
  ASSERT_TRUE(trio.run_until([&] { return trio.members[0]->store().status().alarms.size() == 3; }));
  EXPECT_EQ(trio.members[0]->range("good").error, Error::kNone);
}

TEST(Repair, ReadErrorsThatPassOnAllMembersRaiseNoAlarm) {
  Trio trio;
  for (int i = 0; i < 3; ++i) {
    trio.disks[i].fail_reads(100);
    EXPECT_EQ(trio.members[i]->range("bad").error, Error::kValueUnreadable);
    trio.disks[i].fail_reads(0);
  }
  trio.run_for(seconds(20));
  trio.expect_healthy();
}

TEST(Repair, AMemberThatIsCutOffRaisesNoAlarm) {
  Trio trio;
  const int damaged = (trio.leader() + 1) % 3;
  const MemberId id = trio.members[damaged]->log().identity().member;
  trio.network.cut_off(id, true);
  trio.damage_running(damaged);
  trio.run_for(seconds(30));
  trio.network.cut_off(id, false);
  ASSERT_TRUE(trio.run_until([&] { return trio.repaired(damaged); }));
  trio.expect_healthy();
}

TEST(Repair, GivesUpTheDamagedFileOnlyForAPeerThatCanReadEverything) {
  Trio trio;
  trio.leave_room(0, 60'000);
  damage(trio.disks[1], "second");
  damage(trio.disks[2], "second");
  trio.damage_running(0);
  trio.run_for(seconds(30));
  EXPECT_EQ(trio.members[0]->range("good").error, Error::kNone);
  EXPECT_TRUE(trio.disks[0].exists(NativeMember::kDatabase));
}

TEST(Repair, IsLimitedOnADiskThatKeepsFailing) {
  Trio trio;
  for (int round = 1; round <= 4; ++round) {
    trio.damage_running(0);
    trio.run_for(seconds(10));
    EXPECT_EQ(trio.members[0]->metric("keelson_database_repairs_total"), std::min(round, 3));
    ASSERT_TRUE(trio.put("pushes the others out of the cache", std::to_string(round)));
  }
  EXPECT_TRUE(trio.members[0]->store().status().repairing);
}

TEST(Repair, AtTheStartWhateverIsLeftOfTheFile) {
  for (const std::string how : {"a value", "the meta pages", "everything"}) {
    for (const bool behind : {false, true}) {
      SCOPED_TRACE(how + (behind ? ", behind the cluster" : ""));
      Trio trio;
      const int damaged = (trio.leader() + 1) % 3;
      const Term term = trio.members[damaged]->log().raft().term();
      const Index last = trio.members[damaged]->log().raft().log().last().index;
      trio.members[damaged].reset();
      tests::SimDisk& disk = trio.disks[damaged];
      if (how == "a value") damage(disk, "first");
      if (how == "the meta pages")
        disk.set_contents(NativeMember::kDatabase, std::string(9000, 'x'));
      if (how == "everything") {
        ASSERT_OK(disk.remove(NativeMember::kDatabase));
      }
      if (behind) {
        ASSERT_TRUE(trio.put("meanwhile", "value"));
      }
      ASSERT_OK(trio.start(damaged));
      EXPECT_EQ(trio.members[damaged]->metric("keelson_database_repairs_total"), 1);
      EXPECT_GE(trio.members[damaged]->log().raft().term(), term);
      EXPECT_GE(trio.members[damaged]->log().raft().log().last().index, last);
      trio.expect_healthy();
    }
  }
}

TEST(Repair, AStartWithoutAHealthyPeerChangesNothing) {
  Trio trio;
  ASSERT_TRUE(trio.put("begins a segment", "v"));  // so the WAL cannot replace the file
  trio.run_for(seconds(35));
  for (auto& member : trio.members) member.reset();
  damage(trio.disks[0], "first");
  const std::string before = trio.disks[0].contents(NativeMember::kDatabase);
  const absl::Status status = trio.start(0);
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss);
  EXPECT_NE(status.message().find("no peer can send its state"), std::string::npos) << status;
  EXPECT_TRUE(trio.disks[0].contents(NativeMember::kDatabase) == before);
}

// False if the repair needed fewer operations.
bool survives_power_loss(uint64_t seed, uint64_t operation, bool at_start, bool tight) {
  Trio trio(seed);
  if (at_start) {
    trio.members[0].reset();
    damage(trio.disks[0], "first");
    EXPECT_TRUE(trio.put("meanwhile", "value"));
  } else {
    trio.damage_running(0);
  }
  if (tight) trio.leave_room(0, 90'000);
  trio.disks[0].die_after(operation);
  if (at_start) {
    trio.start(0).IgnoreError();
  } else {
    EXPECT_TRUE(trio.run_until([&] { return trio.disks[0].dead() || trio.repaired(0); }));
  }
  const bool died = trio.disks[0].dead();
  if (died) {
    trio.members[0].reset();
    trio.disks[0].crash();
    EXPECT_OK(trio.start(0));
  }
  trio.disks[0].die_after(0);
  trio.disks[0].set_capacity(UINT64_MAX);
  EXPECT_NE(trio.members[0], nullptr);
  if (trio.members[0] == nullptr) return false;
  trio.expect_healthy();
  return died;
}

TEST(Repair, SurvivesAPowerLossAtAnyDiskOperation) {
  const uint64_t seed = tests::run_seed(), stride = tests::kSanitized ? 7 : 1;
  for (const bool at_start : {false, true}) {
    for (const bool tight : {false, true}) {
      uint64_t operation = 1 + seed % stride;
      for (; !HasFailure(); operation += stride) {
        SCOPED_TRACE(testing::Message() << "operation " << operation << ", at the start "
                                        << at_start << ", tight " << tight);
        if (!survives_power_loss(seed + operation, operation, at_start, tight)) break;
      }
      EXPECT_GT(operation, 8u);
    }
  }
}

}  // namespace
}  // namespace keelson::store
