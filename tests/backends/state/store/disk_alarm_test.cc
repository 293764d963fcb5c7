// When the disks of a cluster raise NOSPACE, and when it ends without a command.
#include <gtest/gtest.h>

#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/alarm_origin.h"
#include "tests/backends/state/store/trio.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::seconds;

TEST(QuorumSpace, OnlyDisksThatTheQuorumNeedsRaiseTheAlarm) {
  Trio trio;
  const int leader = trio.leader();
  trio.disks[(leader + 1) % 3].set_capacity(0);  // also of what its WAL gives up
  trio.run_for(seconds(2));
  EXPECT_TRUE(trio.put("one", "disk is full"));
  trio.disks[leader].set_capacity(0);
  trio.run_for(seconds(2));
  EXPECT_FALSE(trio.put("two", "disks are full"));
  const std::vector<model::AlarmMember> alarms = trio.members[leader]->store().status().alarms;
  ASSERT_FALSE(alarms.empty());
  EXPECT_EQ(alarms.front().type, model::AlarmType::kNoSpace);
  trio.disks[leader].set_capacity(UINT64_MAX);
  trio.run_for(seconds(3));
  EXPECT_TRUE(trio.put("one", "disk is still full"));
}

void raise_alarm(Trio& trio, MemberId of, std::string_view user = model::kAlarmOfMemberUser) {
  Awaited<model::Reply> reply;
  model::Command command = command_of(
      model::AlarmRequest{model::AlarmAction::kActivate, of, model::AlarmType::kNoSpace});
  command.caller.user = user;
  trio.members[trio.leader()]->store().propose(std::move(command), reply.done());
  ASSERT_TRUE(trio.run_until([&] { return reply.ready(); }));
}

TEST(DiskAlarm, EndsAtAStartWithRoomAndOnlyThen) {
  Trio trio(1, {.alone = true});
  trio.leave_room(0, 1000);
  trio.run_for(seconds(1));
  ASSERT_FALSE(trio.put("key", "value"));
  ASSERT_OK(trio.start(0));
  trio.disks[0].set_capacity(0);
  trio.run_for(seconds(30));
  EXPECT_EQ(trio.members[0]->store().status().alarms.size(), 1u);
  trio.members[0].reset();
  trio.disks[0].set_capacity(UINT64_MAX);
  ASSERT_OK(trio.start(0));
  trio.expect_healthy();
}

TEST(DiskAlarm, ThatOfAStoppedMemberEndsAfterTenSeconds) {
  Trio trio;
  const int stopped = (trio.leader() + 1) % 3;
  raise_alarm(trio, trio.members[stopped]->log().identity().member);
  trio.run_for(seconds(30));
  EXPECT_FALSE(trio.put("key", "value")) << "the member runs, and answers for its own alarm";
  trio.members[stopped].reset();
  trio.run_for(seconds(9));
  EXPECT_FALSE(trio.put("key", "value")) << "it may only be restarting";
  trio.run_for(seconds(5));
  EXPECT_TRUE(trio.put("key", "value"));
}

TEST(DiskAlarm, ThatOfAStoppedMemberStaysWhileTheQuorumLacksRoom) {
  Trio trio;
  const int leader = trio.leader(), stopped = (leader + 1) % 3, full = (leader + 2) % 3;
  raise_alarm(trio, trio.members[stopped]->log().identity().member);
  trio.members[stopped].reset();
  trio.disks[full].set_capacity(0);
  trio.run_for(seconds(30));
  EXPECT_FALSE(trio.members[leader]->store().status().alarms.empty());
  EXPECT_FALSE(trio.put("key", "value"));
  trio.disks[full].set_capacity(UINT64_MAX);
  trio.run_for(seconds(3));
  EXPECT_TRUE(trio.put("key", "value"));
}

// An alarm that a client had raised to freeze writes ended when its member restarted or stopped.
// One without a user, as etcd and older releases log it, may be such an alarm.
TEST(DiskAlarm, ThatOfAClientOutlastsARestartAndAStopOfItsMember) {
  for (const std::string_view user : {model::kAlarmOfAnonymousUser, std::string_view()}) {
    Trio trio;
    const int named = (trio.leader() + 1) % 3;
    raise_alarm(trio, trio.members[named]->log().identity().member, user);
    trio.run_for(seconds(5));
    ASSERT_OK(trio.start(named));
    trio.run_for(seconds(15));
    EXPECT_FALSE(trio.put("key", "value")) << user;
    trio.members[named].reset();
    trio.run_for(seconds(30));
    EXPECT_FALSE(trio.put("key", "value")) << user;
    EXPECT_EQ(trio.members[trio.leader()]->store().status().alarms.size(), 1u) << user;
  }
}

TEST(DiskAlarm, FreeingAFullDiskEndsOneOfUnknownOriginButNotAClients) {
  for (const std::string_view user : {model::kAlarmOfAnonymousUser, std::string_view()}) {
    Trio trio(1, {.alone = true});
    raise_alarm(trio, trio.members[0]->log().identity().member, user);
    trio.leave_room(0, 1000);
    trio.run_for(seconds(3));
    trio.disks[0].set_capacity(UINT64_MAX);
    trio.run_for(seconds(30));
    EXPECT_EQ(trio.put("key", "value"), user.empty());
  }
}

TEST(DiskAlarm, OneThatNamesNoMemberOutlastsRestarts) {
  Trio trio;
  raise_alarm(trio, MemberId());
  for (int i = 0; i < 3; ++i) {
    ASSERT_OK(trio.start(i));
    trio.run_for(seconds(15));
  }
  EXPECT_FALSE(trio.put("key", "value"));
}

}  // namespace
}  // namespace keelson::store
