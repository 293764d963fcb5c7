// Three members, of which some have a damaged database file.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/backends/state/store/native_member.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::milliseconds;
using std::chrono::seconds;

class Trio {
 public:
  explicit Trio(uint64_t seed = 1)
      : disks{tests::SimDisk(seed), tests::SimDisk(2), tests::SimDisk(3)} {
    for (int i = 0; i < 3; ++i) EXPECT_OK(start(i));
    EXPECT_TRUE(run_until([&] { return leader() >= 0; }));
    EXPECT_TRUE(put("bad", "the first value" + std::string(100'000, 'v')));
    EXPECT_TRUE(put("good", "the second value"));
    run_for(seconds(3));
  }

  absl::Status start(int i) {
    members[i].reset();
    const auto pass_time = [this](base::Duration time) {
      run_for(time);
      return true;
    };
    auto member = std::make_unique<NativeMember>(
        disks[i], 256 << 10, NativeMember::Setup{i + 1, &network, &clock, pass_time});
    absl::Status status = member->start();
    if (status.ok()) members[i] = std::move(member);
    return status;
  }
  void run_for(base::Duration time) {
    run_until([] { return false; }, time);
  }
  bool run_until(const std::function<bool()>& condition, base::Duration limit = seconds(20)) {
    for (const base::MonotonicTime end = clock.now() + limit; clock.now() < end;) {
      do {
        for (const auto& member : members) {
          if (member == nullptr) continue;
          member->log().step();
          member->step_store();
        }
      } while (network.deliver());
      if (condition()) return true;
      clock.advance(milliseconds(50));
    }
    return false;
  }
  int leader() {
    for (int i = 0; i < 3; ++i) {
      if (members[i] != nullptr && members[i]->log().raft().role() == core::Role::kLeader) return i;
    }
    return -1;
  }
  bool put(const std::string& key, const std::string& value) {
    if (!run_until([&] { return leader() >= 0; })) return false;
    Awaited<model::Reply> reply;
    members[leader()]->store().propose(put_command(key, value), reply.done());
    return run_until([&] { return reply.ready(); }) && reply.get().error == Error::kNone;
  }
  // A client finds the damage.
  void damage_running(int i) {
    damage(disks[i], "first");
    EXPECT_EQ(members[i]->range("bad").error, Error::kValueUnreadable);
  }
  bool repaired(int i) {
    return members[i]->metric("keelson_database_repairs_total") > 0 &&
           members[i]->store().status().fresh;
  }
  void expect_healthy() {
    EXPECT_TRUE(put("after", "the repair"));
    run_for(seconds(2));
    const model::Reply all = members[leader()]->range("a", "z");
    for (const auto& member : members) {
      EXPECT_EQ(member->fatal(), "");
      EXPECT_EQ(member->range("a", "z").error, Error::kNone);
      EXPECT_TRUE(member->range("a", "z").body == all.body);
      EXPECT_TRUE(member->store().status().alarms.empty());
      EXPECT_TRUE(member->store().status().errors.empty());
    }
  }
  void leave_room(int i, uint64_t bytes) {
    uint64_t free = 0;
    EXPECT_OK(disks[i].free_bytes("/", free).status());
    disks[i].set_capacity(UINT64_MAX - free + bytes);
  }

  tests::ManualClock clock;
  tests::LocalNetwork network;
  std::array<tests::SimDisk, 3> disks;
  std::array<std::unique_ptr<NativeMember>, 3> members;
};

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
        ASSERT_OK(disk.remove(NativeMember::kDatabase).status());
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

TEST(QuorumSpace, OnlyDisksThatTheQuorumNeedsRaiseTheAlarm) {
  Trio trio;
  const int leader = trio.leader();
  trio.leave_room((leader + 1) % 3, 0);
  trio.run_for(seconds(2));
  EXPECT_TRUE(trio.put("one", "disk is full"));
  trio.leave_room(leader, 0);
  trio.run_for(seconds(2));
  EXPECT_FALSE(trio.put("two", "disks are full"));
  const std::vector<model::AlarmMember> alarms = trio.members[leader]->store().status().alarms;
  ASSERT_FALSE(alarms.empty());
  EXPECT_EQ(alarms.front().type, model::AlarmType::kNoSpace);
  trio.disks[leader].set_capacity(UINT64_MAX);
  trio.run_for(seconds(3));
  EXPECT_TRUE(trio.put("one", "disk is still full"));
}

}  // namespace
}  // namespace keelson::store
