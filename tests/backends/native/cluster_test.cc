// Native logs that are one cluster: on disks that forget, a network that loses, and one thread.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/backends/native/native_cluster.h"

namespace keelson::tests {
namespace {

using backends::AppendFailure;
using model::Error;
using ChangeKind = model::MembershipChange::Kind;

TEST_F(NativeCluster, EveryMemberTakesProposalsAndAllHaveThem) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  for (int i = 1; i <= 3; ++i) {
    EXPECT_EQ(members_[i]->log->identity().cluster, members_[1]->log->identity().cluster);
    EXPECT_FALSE(members_[i]->log->sole_writer());
    EXPECT_TRUE(propose(i, 1, "from " + std::to_string(i)));
  }
  EXPECT_TRUE(run_until([&] { return equal(); }));
  EXPECT_THAT(ends_, testing::IsEmpty());
}

// Just after a quorum check no follower counted as active, and the leader left without a successor.
TEST_F(NativeCluster, StepDownTransfersLeadershipAtEveryTick) {
  start_all(3);
  for (int ticks = 0; ticks <= 12; ++ticks) {
    ASSERT_TRUE(run_until([&] { return leader() != 0; }));
    const int before = leader();
    const base::Duration tick = options(before, 3).heartbeat;
    run_until([] { return false; }, ticks * tick);
    clock_.advance(tick);
    std::optional<Error> result;
    members_[before]->log->step_down([&](Error error) { result = error; });
    ASSERT_TRUE(run_until([&] { return result.has_value(); }));
    EXPECT_EQ(result, Error::kNone);
    EXPECT_NE(leader(), before) << ticks;
  }
}

// The last members of a stopping cluster waited 7 s for an election that nobody could win.
TEST_F(NativeCluster, StepDownDoesNotWaitWithoutAQuorum) {
  start_all(5);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  const int last = leader();
  const auto finished = std::make_shared<int>(0);
  members_[last]->log->step_down([finished](Error) { ++*finished; });
  members_[last]->step();
  for (int i = 0; i < 3; ++i) network_.cut_off(id((last + i) % 5 + 1), true);
  EXPECT_TRUE(run_until([&] { return *finished == 1; }, std::chrono::milliseconds(200)));
  members_[last]->log->step_down([finished](Error) { ++*finished; });
  members_[last]->step();
  EXPECT_EQ(*finished, 2);
}

TEST_F(NativeCluster, OnlyAStalledLeaderCountsLateHeartbeats) {
  start_all(3);
  const native::LogMetrics metrics(metrics_);
  run_until([] { return false; }, std::chrono::seconds(10));
  ASSERT_NE(leader(), 0);
  EXPECT_EQ(metrics.late_heartbeats.value(), 0u);
  clock_.advance(3 * options(1, 3).heartbeat);
  run_until([] { return false; }, std::chrono::seconds(1));
  EXPECT_EQ(metrics.late_heartbeats.value(), 2u);
}

TEST_F(NativeCluster, ReadsKnowWhatOthersHaveAcknowledged) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  for (int i = 1; i <= 3; ++i) {
    ASSERT_TRUE(propose(1 + i % 3, 1, "x"));
    const uint64_t last = members_[1 + i % 3]->listener->history().rbegin()->first;
    std::optional<backends::BarrierReply> answer;
    members_[i]->log->read_barrier([&](backends::BarrierReply reply) { answer = reply; });
    ASSERT_TRUE(run_until([&] { return answer.has_value(); }));
    EXPECT_EQ(answer->error, Error::kNone);
    EXPECT_GE(answer->index, Index(last));
  }
}

TEST_F(NativeCluster, GoesOnWithoutItsLeaderAndTakesItBack) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  for (uint64_t round = 1; round <= 6; ++round) {
    const int first = leader();
    ASSERT_TRUE(propose(first, round, "before"));
    crash(first);
    ASSERT_TRUE(run_until([&] { return leader() != 0; }));
    ASSERT_TRUE(propose(leader(), 100 + round, "without"));
    start(first, options(first, 3));
    ASSERT_TRUE(propose(first, 200 + round, "again"));
    ASSERT_TRUE(run_until([&] { return equal(); }));
  }
  EXPECT_THAT(ends_,
              testing::Each(testing::HasSubstr("write-ahead log")));  // of those that crashed
}

// What lay in the old leader's log alone has another entry in its place, and its proposer hears so.
TEST_F(NativeCluster, WhatALeaderCouldNotCommitIsRefusedOrComesNever) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  const int old = leader();
  network_.cut_off(id(old), true);
  HistoryListener& listener = *members_[old]->listener;
  std::vector<backends::Proposal> one(1);
  one[0].id = 7;
  one[0].data = "lost";
  members_[old]->log->append(std::move(one));
  ASSERT_TRUE(run_until([&] { return leader() != 0 && leader() != old; }));
  ASSERT_TRUE(propose(leader(), 1, "won"));
  network_.cut_off(id(old), false);
  ASSERT_TRUE(run_until([&] { return listener.failed().contains(7); }));
  EXPECT_EQ(listener.failed().at(7), AppendFailure::kRefused);
  ASSERT_TRUE(run_until([&] { return equal(); }));
}

// What was decided as a leader is not forwarded to the next one.
TEST_F(NativeCluster, AProposalOfOneTermIsRefusedInTheNext) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  const int old = leader();
  const Term term = members_[old]->listener->leadership().term;
  const auto propose_in = [&](int number, backends::ProposalId id) {
    std::vector<backends::Proposal> one(1);
    one[0].id = id;
    one[0].data = "as leader " + std::to_string(id);
    one[0].only_in = term;
    members_[number]->log->append(std::move(one));
    HistoryListener& listener = *members_[number]->listener;
    EXPECT_TRUE(run_until([&] { return listener.proposed(id) || listener.failed().contains(id); }));
    return listener.proposed(id);
  };
  EXPECT_TRUE(propose_in(old, 1));
  EXPECT_FALSE(propose_in(old % 3 + 1, 2)) << "it follows";
  members_[old]->log->move_leadership(id(old % 3 + 1), [](Error) {});
  ASSERT_TRUE(run_until([&] { return leader() == old % 3 + 1; }));
  EXPECT_FALSE(propose_in(old, 3));
  EXPECT_EQ(members_[old]->listener->failed().at(3), AppendFailure::kRefused);
}

// The last turn of a log still speaks to the others.
TEST_F(NativeCluster, WhatWasAppendedBeforeAStopIsSaidToTheOthers) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  const int old = leader();
  std::vector<backends::Proposal> one(1);
  one[0].id = 1;
  one[0].data = "last words";
  members_[old]->log->append(std::move(one));
  members_[old]->log->stop();
  members_[old]->log.reset();
  ASSERT_TRUE(run_until([&] { return leader() != 0 && leader() != old; }));
  const History history = members_[leader()]->listener->history();
  EXPECT_TRUE(std::ranges::any_of(
      history, [](const auto& entry) { return entry.second.data == "last words"; }));
}

TEST_F(NativeCluster, AMemberThatLagsFarBehindGetsASnapshot) {
  const int away = leave_one_behind();
  network_.cut_off(id(away), false);
  ASSERT_TRUE(run_until([&] { return equal(); }));
  EXPECT_GT(network_.snapshots(), 0);
  EXPECT_GT(members_[away]->listener->installed(), 0u);
  // It is there after a crash, too.
  crash(away);
  start(away, options(away, 3));
  ASSERT_TRUE(propose(away, 1, "still here"));
  ASSERT_TRUE(run_until([&] { return equal(); }));
}

struct CatchupCase {
  uint64_t option = 0, missed = 0, retained = 0;
};

class CatchupEntries : public NativeCluster, public testing::WithParamInterface<CatchupCase> {};

TEST_P(CatchupEntries, AFollowerGetsASnapshotOnlyIfItMissedMore) {
  catchup_entries_ = GetParam().option;
  const int away = leave_one_behind(GetParam().missed);
  EXPECT_EQ(members_[leader()]->log->raft().log().size(), GetParam().retained);
  network_.cut_off(id(away), false);
  ASSERT_TRUE(run_until([&] { return equal(); }));
  EXPECT_EQ(network_.snapshots() > 0, GetParam().missed > GetParam().retained);
  EXPECT_TRUE(propose(away, 1, "caught up"));
  EXPECT_THAT(ends_, testing::IsEmpty());
}

// 0 selects the default. Below the limit, the leader's empty entry is retained too.
INSTANTIATE_TEST_SUITE_P(Values, CatchupEntries,
                         testing::Values(CatchupCase{1, 20, 1}, CatchupCase{19, 20, 19},
                                         CatchupCase{20, 20, 20}, CatchupCase{0, 20, 21},
                                         CatchupCase{UINT64_MAX, 20, 21}));

// Recovery reloaded at most 5,000 entries, whatever the option said.
TEST_F(NativeCluster, ARestartReloadsTheConfiguredCatchupEntries) {
  catchup_entries_ = 5100;
  checkpoint_bytes_ = uint64_t{1} << 30;  // recovery skips the segments before a checkpoint
  leave_one_behind(5200);
  const int restarted = leader();
  members_[restarted]->log.reset();
  EXPECT_EQ(start(restarted, options(restarted, 3)).log->raft().log().size(), 5100u);
}

// Wherever it fails: the leader's state cannot be had, the line is cut, the member has no room.
TEST_F(NativeCluster, ASnapshotThatFailsIsSentAgain) {
  const int away = leave_one_behind(), by = leader();
  members_[by]->listener->withhold_checkpoints(3);
  members_[away]->disk.set_capacity(0);
  network_.cut_off(id(away), false);
  ASSERT_TRUE(run_until([&] { return network_.failed_snapshots() >= 3; }));
  EXPECT_EQ(network_.snapshots(), 0);
  EXPECT_TRUE(members_[away]->log->status().disk_full);
  members_[away]->disk.set_capacity(UINT64_MAX);
  const int failed = network_.failed_snapshots();
  network_.lose_snapshots(2);
  ASSERT_TRUE(run_until([&] { return equal(); }));
  EXPECT_EQ(network_.failed_snapshots(), failed + 2);
  EXPECT_EQ(network_.snapshots(), 1);
}

// A leader with a full disk kept its leadership and blocked all writes; a follower went silent.
TEST_F(NativeCluster, AMemberWithAFullDiskResignsAndResumes) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  backends::ProposalId next = 0;
  for (const bool leads : {true, false}) {
    const int full = leads ? leader() : leader() % 3 + 1, healthy = full % 3 + 1;
    Member& member = *members_[full];
    member.disk.set_capacity(0);
    for (int i = 0; i < 100 && !member.log->status().disk_full; ++i) {
      (void)propose(healthy, ++next, std::to_string(i) + std::string(3000, 'x'));
    }
    ASSERT_TRUE(member.log->status().disk_full);
    EXPECT_EQ(member.listener->leadership().leader, MemberId());
    EXPECT_TRUE(propose(healthy, ++next, "the others continue"));
    EXPECT_FALSE(propose(full, ++next, "rejected"));
    EXPECT_EQ(member.listener->failed().at(next), AppendFailure::kRefused);
    Error read = Error::kNone;
    member.log->read_barrier([&](backends::BarrierReply reply) { read = reply.error; });
    member.step();
    EXPECT_EQ(read, Error::kNoLeader);
    member.disk.set_capacity(UINT64_MAX);
    ASSERT_TRUE(run_until([&] { return !member.log->status().disk_full && equal(); }));
    EXPECT_TRUE(propose(full, ++next, "resumed"));
  }
  EXPECT_THAT(ends_, testing::IsEmpty());
}

TEST_F(NativeCluster, AMemberThatStartsOnAFullDiskAcceptsNoTerm) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  const int full = leader() % 3 + 1;
  Member& member = *members_[full];
  member.disk.set_capacity(0);
  backends::ProposalId next = 0;
  for (; next < 1000 && !member.log->status().disk_full; ++next) {
    ASSERT_TRUE(propose(leader(), next + 1, std::to_string(next)));
  }
  ASSERT_TRUE(member.log->status().disk_full);
  // More terms than the rest of the segment could record.
  for (int i = 0; i < 60; ++i) {
    member.log.reset();
    const int other = 6 - full - leader();
    members_[leader()]->log->move_leadership(id(other), [](model::Error) {});
    ASSERT_TRUE(run_until([&] { return leader() == other; }));
    start(full, options(full, 3)).paused = true;
    ASSERT_FALSE(run_until([] { return false; }, std::chrono::milliseconds(200)));
    member.paused = false;  // a heartbeat is its first input
    ASSERT_TRUE(propose(other, ++next, "term " + std::to_string(i)));
    ASSERT_THAT(ends_, testing::IsEmpty());
  }
  member.disk.set_capacity(UINT64_MAX);
  EXPECT_TRUE(run_until([&] { return equal(); }));
}

TEST_F(NativeCluster, ASoleVoterWithAFullDiskKeepsServingReads) {
  Member& member = start(1, options(1, 0));
  member.disk.set_capacity(0);
  EXPECT_FALSE(propose(1, 1, std::string(20'000, 'x')));
  EXPECT_TRUE(member.log->status().disk_full);
  EXPECT_TRUE(member.log->sole_writer());
  member.disk.set_capacity(UINT64_MAX);
  EXPECT_TRUE(run_until([&] { return !member.log->status().disk_full; }));
}

// Unlike the only member, it saves on the WAL's thread, and so learns of the full disk later.
TEST_F(NativeCluster, ASoleVoterWithALearnerAndAFullDiskKeepsServingReads) {
  Member& member = start(1, options(1, 0));
  ASSERT_TRUE(change(1, 1, {ChangeKind::kAddLearner, MemberId(2), url(2), "", {}}));
  native::NativeOptions joining = options(2, 0);
  joining.joins = backends::Identity{member.log->identity().cluster, MemberId(2)};
  start(2, joining);
  ASSERT_TRUE(run_until([&] { return equal(); }));
  member.disk.set_capacity(0);
  ASSERT_FALSE(propose(1, 2, std::string(20'000, 'x')));
  EXPECT_EQ(member.listener->failed().at(2), AppendFailure::kRefused);
  ASSERT_FALSE(run_until([&] { return leader() != 1; }, std::chrono::seconds(10)));
  std::optional<Error> read;
  member.log->read_barrier([&](backends::BarrierReply reply) { read = reply.error; });
  ASSERT_TRUE(run_until([&] { return read.has_value(); }));
  EXPECT_EQ(*read, Error::kNone);
  member.disk.set_capacity(UINT64_MAX);
  ASSERT_TRUE(run_until([&] { return !member.log->status().disk_full; }));
  EXPECT_TRUE(propose(1, 3, std::string(20'000, 'y')));
  EXPECT_TRUE(run_until([&] { return equal(); }));
  EXPECT_THAT(ends_, testing::IsEmpty());
}

TEST_F(NativeCluster, ASlowSyncIsLogged) {
  Member& member = start(1, options(1, 0));
  EXPECT_THAT(logger_.messages(), testing::Not(testing::Contains("slow fdatasync")));
  member.disk.on_sync = [this] { clock_.advance(std::chrono::seconds(2)); };
  ASSERT_TRUE(propose(1, 1, "x"));
  EXPECT_THAT(logger_.messages(), testing::Contains("slow fdatasync"));
}

// Changes of the members are judged by it.
TEST_F(NativeCluster, AMemberTellsWhatItKnowsOfTheOthers) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  const int away = leader() % 3 + 1, by = leader();
  network_.cut_off(id(away), true);
  ASSERT_TRUE(propose(by, 1, "x"));
  const auto view = [&](int number) {
    std::optional<backends::MembersView> out;
    members_[number]->log->view_members([&](backends::MembersView got) { out = std::move(got); });
    EXPECT_TRUE(run_until([&] { return out.has_value(); }));
    return *out;
  };
  const backends::MembersView led = view(by);
  EXPECT_TRUE(led.open && led.leads);
  const uint64_t last = members_[by]->listener->history().rbegin()->first;
  EXPECT_EQ(led.matches.at(id(by)), Index(last));
  EXPECT_EQ(led.matches.size(), 3u);
  EXPECT_LT(led.matches.at(id(away)), Index(last));
  EXPECT_EQ(led.heard_since.size(), 1u);
  EXPECT_FALSE(led.heard_since.contains(id(away)));
  const backends::MembersView other = view(away);
  EXPECT_FALSE(other.leads);
  EXPECT_THAT(other.matches, testing::IsEmpty());
}

// The log's thread sends until it has ended, so the network has to be there as long.
TEST_F(NativeCluster, WhatIsProposedRightBeforeTheStopIsStillSent) {
  start_all(3);
  ASSERT_TRUE(run_until([&] { return leader() != 0; }));
  const int by = leader();
  std::vector<backends::Proposal> one(1);
  one[0].id = 1;
  one[0].data = "the last word";
  members_[by]->log->append(std::move(one));
  members_[by]->log.reset();
  ASSERT_TRUE(run_until([&] { return leader() != 0 && leader() != by; }));
  const History& history = members_[leader()]->listener->history();
  EXPECT_TRUE(std::ranges::any_of(
      history, [](const auto& each) { return each.second.data == "the last word"; }));
}

TEST_F(NativeCluster, AClusterGrowsFromOneAndShrinksToAnother) {
  start(1, options(1, 0));
  EXPECT_TRUE(run_until([&] { return members_[1]->log->sole_writer(); }));
  ASSERT_TRUE(propose(1, 1, "alone"));
  const backends::Identity first = members_[1]->log->identity();
  for (int i = 2; i <= 3; ++i) {
    const MemberId member(static_cast<uint64_t>(i));
    ASSERT_TRUE(
        change(1, static_cast<uint64_t>(i), {ChangeKind::kAddLearner, member, url(i), "", {}}));
    EXPECT_FALSE(members_[1]->log->sole_writer());
    native::NativeOptions joining = options(i, 0);
    joining.joins = backends::Identity{first.cluster, member};
    start(i, joining);
    ASSERT_TRUE(run_until([&] { return equal(); }));
    ASSERT_TRUE(
        change(1, 10 + static_cast<uint64_t>(i), {ChangeKind::kPromote, member, {}, "", {}}));
  }
  std::optional<Error> moved;
  members_[1]->log->move_leadership(MemberId(3), [&](Error error) { moved = error; });
  ASSERT_TRUE(run_until([&] { return moved.has_value(); }));
  EXPECT_EQ(*moved, Error::kNone);
  ASSERT_TRUE(run_until([&] { return leader() == 3; }));
  ASSERT_TRUE(propose(1, 20, "by another"));
  for (int i = 1; i <= 2; ++i) {
    ASSERT_TRUE(change(3, 30 + static_cast<uint64_t>(i), {ChangeKind::kRemove, id(i), {}, "", {}}));
    EXPECT_TRUE(run_until([&] { return ends_.size() == static_cast<size_t>(i); }));
    EXPECT_THAT(ends_.back(), testing::HasSubstr("permanently removed"));
    members_[i]->log.reset();
  }
  ASSERT_TRUE(run_until([&] { return members_[3]->log->sole_writer(); }));
  EXPECT_FALSE(change(3, 39, {ChangeKind::kRemove, id(3), {}, "", {}}));
  ASSERT_TRUE(propose(3, 40, "alone again"));
  const History before = members_[3]->listener->history();
  crash(3);
  start(3, options(3, 0));
  const History after = members_[3]->listener->history();
  for (const auto& [index, kept] : before) EXPECT_EQ(after.at(index), kept);
  EXPECT_TRUE(run_until([&] { return members_[3]->log->sole_writer(); }));
}

}  // namespace
}  // namespace keelson::tests
